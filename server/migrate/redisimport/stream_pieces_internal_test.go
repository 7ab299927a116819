package redisimport

import (
	"bufio"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/rdb"
)

// answeringConn returns a connection to a server that answers each command by its name.
func answeringConn(t *testing.T, answer func(name string) string) *redisconn.Conn {
	near, far := net.Pipe()
	conn := redisconn.New(near, 0)
	t.Cleanup(func() { conn.Close() })
	replies := make(chan string, maxSent) // closed by the reader
	go func() {
		defer close(replies)
		reader := commandReader{from: bufio.NewReader(far)}
		for args, err := reader.next(); err == nil; args, err = reader.next() {
			replies <- answer(string(args[0]))
		}
	}()
	go func() {
		for reply := range replies {
			_, _ = io.WriteString(far, reply+"\r\n") // fails only after the test
		}
	}()
	return conn
}

func TestPutStreamAdaptsToTheNode(t *testing.T) {
	payload, err := os.ReadFile("../../../rdb/testdata/stream_small.dump")
	must.OK(t, err)
	value, err := rdb.Parse(payload)
	must.OK(t, err)
	for _, row := range []struct {
		name    string
		limit   int64
		appends []string // the replies to XQ.APPEND; the last one repeats
		want    string
	}{
		{"allowed", 1 << 20, []string{":0", ":1"}, ":0 :1 XSETID"},
		{"no permission", 1 << 20, []string{"-NOPERM"}, "-NOPERM XADD XSETID"},
		{"an oversized listpack", commandOverhead, []string{":0"}, ":0 XADD XSETID"},
		{"memory is freed", 1 << 20, []string{":0", "-OOM", ":1"}, ":0 -OOM :1 XSETID"},
		{"memory stays full", 1 << 20, []string{":0", "-OOM"}, ":0 -OOM"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var seen []string
			l := NewLoader(answeringConn(t, func(name string) string {
				switch name {
				case "XQ.APPEND":
					seen = append(seen, row.appends[min(len(seen), len(row.appends)-1)])
					return seen[len(seen)-1]
				case "XADD", "XSETID":
					seen = append(seen, name)
				}
				return "+OK"
			}), false)
			defer l.Close()
			l.limits.Command = row.limit
			err := (&stagedKey{node: l, staging: "s"}).putStream(value.Stream)
			got := strings.Join(slices.Compact(seen), " ")
			if got != row.want || (err != nil) != strings.HasSuffix(got, "-OOM") {
				t.Errorf("%s: got %q and %v, want %q", row.name, got, err, row.want)
			}
		})
	}
}
