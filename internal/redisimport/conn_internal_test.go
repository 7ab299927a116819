package redisimport

import (
	"errors"
	"io"
	"net"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/gomodule/redigo/redis"
)

// Dial connects to a test's node.
func Dial(addr string) (*Conn, error) {
	socket, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	return NewConn(redis.NewConn(socket, time.Minute, time.Minute), socket, time.Minute), nil
}

// scriptedSocket discards commands, and returns fixed replies.
type scriptedSocket struct {
	net.Conn
	replies io.Reader
}

func (s scriptedSocket) Read(b []byte) (int, error) { return s.replies.Read(b) }
func (scriptedSocket) Write(b []byte) (int, error)  { return len(b), nil }
func (scriptedSocket) Close() error                 { return nil }

func scriptedConn(replies io.Reader) *Conn { return NewConn(nil, scriptedSocket{replies: replies}, 0) }

func TestRepliesAreDecodedHoweverTheyArrive(t *testing.T) {
	large := strings.Repeat("x", 5_000_000)
	for name, c := range map[string]struct {
		text string
		want any
		err  error
	}{
		"error":           {text: "-ERR no\r\n", want: redis.Error("ERR no")},
		"nested":          {text: "*3\r\n:-7\r\n*2\r\n$-1\r\n*-1\r\n*0\r\n", want: []any{int64(-7), []any{nil, nil}, []any{}}},
		"binary":          {text: "*2\r\n$2\r\n\r\n\r\n$0\r\n\r\n", want: []any{[]byte("\r\n"), []byte{}}},
		"large":           {text: "$5000000\r\n" + large + "\r\n", want: []byte(large)},
		"truncated":       {text: "$99999999999\r\nab", err: io.EOF},
		"wrong length":    {text: "$1\r\nab\r\n", err: errMalformedReply},
		"negative length": {text: "$-2\r\n", err: errMalformedReply},
		"empty line":      {text: "\r\n", err: errMalformedReply},
		"other protocol":  {text: "HTTP/1.1 400\r\n", err: errMalformedReply},
	} {
		text := strings.NewReader(c.text + "+OK\r\n")
		conn := scriptedConn(io.MultiReader(iotest.OneByteReader(io.LimitReader(text, 100)), text))
		replies, err := conn.roundTrip([]call{{"GET"}, {"SET"}})
		if !errors.Is(err, c.err) || err == nil && !reflect.DeepEqual(replies, []any{c.want, "OK"}) {
			t.Errorf("%s: %.50q, %v", name, replies, err)
		}
	}
}

func TestEncodedEntriesAreComparedInFull(t *testing.T) {
	const entries = "*2\r\n*2\r\n$3\r\n1-1\r\n*2\r\n$1\r\nf\r\n$1\r\na\r\n*2\r\n$3\r\n2-1\r\n*2\r\n$1\r\nf\r\n$1\r\nb\r\n"
	source := listOf(decodeTransaction([]call{{"XRANGE"}}, []byte("*1\r\n"+entries)))[0]
	for _, node := range []string{entries, strings.Replace(entries, "a", "b", 1), "*0\r\n", "-ERR\r\n"} {
		if same := sameReply(source, decodeReply("XRANGE", []byte(node))); same != (node == entries) {
			t.Errorf("%q: equal is %v", node, same)
		}
	}
	if last, count := source.(encodedEntries).last(); count != 2 || idAfter(last).String() != "2-2" {
		t.Errorf("the last of %d entries is %q", count, last)
	}
}

func TestAnyRejectedEntryOfABatchFailsTheImport(t *testing.T) {
	for rejected := range 3 {
		replies := []string{"$3\r\n1-1\r\n", "$3\r\n2-1\r\n", "$3\r\n3-1\r\n"}
		replies[rejected] = "-OOM full\r\n"
		l := NewLoader(scriptedConn(strings.NewReader(strings.Join(replies, ""))), false)
		w := newEntryWriter(&stagedKey{node: l, name: "s"})
		err := errors.Join(w.add([]byte("1-1"), nil), w.add([]byte("2-1"), nil), w.add([]byte("3-1"), nil), w.flush(), l.wait())
		if err == nil || err.Error() != `key "s": XADD: OOM full` {
			t.Errorf("entry %d: %v", rejected, err)
		}
		l.Close()
	}
}
