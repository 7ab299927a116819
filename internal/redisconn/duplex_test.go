package redisconn_test

import (
	"bytes"
	"io"
	"net"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/millrace-io/millrace/internal/redisconn"
)

// scriptedSocket returns fixed replies.
type scriptedSocket struct {
	net.Conn
	replies io.Reader
}

func (s scriptedSocket) Read(b []byte) (int, error) { return s.replies.Read(b) }
func (scriptedSocket) Close() error                 { return nil }

func TestRepliesAreDecodedHoweverTheyArrive(t *testing.T) {
	const malformed = "the server's reply is not in the Redis protocol"
	large := strings.Repeat("x", 5_000_000)
	for name, c := range map[string]struct {
		text string
		want any
		err  string
	}{
		"error":           {text: "-ERR no\r\n", want: redisconn.Error("ERR no")},
		"nested":          {text: "*3\r\n:-7\r\n*2\r\n$-1\r\n*-1\r\n*0\r\n", want: []any{int64(-7), []any{nil, nil}, []any{}}},
		"nested error":    {text: "*2\r\n-OOM full\r\n:1\r\n", want: []any{redisconn.Error("OOM full"), int64(1)}},
		"unsigned":        {text: ":18446744073709551615\r\n", want: int64(-1)},
		"binary":          {text: "*2\r\n$2\r\n\r\n\r\n$0\r\n\r\n", want: []any{"\r\n", ""}},
		"large":           {text: "$5000000\r\n" + large + "\r\n", want: large},
		"truncated":       {text: "$99999999999\r\nab", err: "EOF"},
		"wrong length":    {text: "$1\r\nab\r\n", err: malformed},
		"negative length": {text: "$-2\r\n", err: malformed},
		"empty line":      {text: "\r\n", err: malformed},
		"other protocol":  {text: "HTTP/1.1 400\r\n", err: malformed},
	} {
		t.Run(name, func(t *testing.T) {
			text := strings.NewReader(c.text + "+OK\r\n")
			replies := io.MultiReader(iotest.OneByteReader(io.LimitReader(text, 100)), text)
			conn := redisconn.New(scriptedSocket{replies: replies}, 0)
			defer conn.Close()
			d := redisconn.NewDuplex(conn)
			reply, err := d.ReadOwned()
			if err != nil || c.err != "" {
				if err == nil || err.Error() != c.err || conn.Err() != err {
					t.Errorf("got %v, and Err returns %v", err, conn.Err())
				}
				return
			}
			if next, err := d.Read(); string(next) != "+OK\r\n" {
				t.Errorf("the next reply is %q, %v", next, err)
			}
			if got := redisconn.DecodeOwned(bytes.Clone(reply)); !reflect.DeepEqual(got, c.want) {
				t.Errorf("DecodeOwned: %.50q", got)
			}
			got, rest := redisconn.Decode(reply)
			clear(reply) // the value must not alias it
			if !reflect.DeepEqual(got, c.want) || len(rest) > 0 {
				t.Errorf("Decode: %.50q, with %d bytes left", got, len(rest))
			}
		})
	}
}
