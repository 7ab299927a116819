package redisimport

import (
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/redisconn"
)

// Dial connects to a test's node.
func Dial(addr string) (*redisconn.Conn, error) {
	socket, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	return redisconn.New(socket, time.Minute), nil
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
		replies := []string{"$3\r\n1-1", "$3\r\n2-1", "$3\r\n3-1"}
		replies[rejected] = "-OOM full"
		conn := answeringConn(t, func(string) string {
			reply := replies[0]
			replies = replies[1:]
			return reply
		})
		l := NewLoader(conn, false)
		w := newEntryWriter(&stagedKey{node: l, name: "s"})
		err := errors.Join(w.add([]byte("1-1"), nil), w.add([]byte("2-1"), nil), w.add([]byte("3-1"), nil), w.flush(), l.wait())
		if err == nil || err.Error() != `key "s": XADD: OOM full` {
			t.Errorf("entry %d: %v", rejected, err)
		}
		l.Close()
	}
}

func TestNullReplyAcrossSlotsIsNotAnError(t *testing.T) {
	for _, reply := range []string{"$-1", "-CROSSSLOT no"} {
		replies := map[string]string{"RPOPLPUSH": reply, "RPOP": "$-1"}
		l := NewLoader(answeringConn(t, func(name string) string { return replies[name] }), true)
		p := &player{node: l, onCrossSlot: func(command) {}}
		c := command{}.as("RPOPLPUSH", []byte("a"), []byte("b"))
		if err := errors.Join(p.playAcrossSlots(c, c.keys()), l.wait()); err != nil {
			t.Errorf("%s: %v", reply, err)
		}
		l.Close()
	}
}
