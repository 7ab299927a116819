package web_test

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
)

// late is a node whose consumer group delivers an entry only after a delay.
type late struct {
	fake
	after  time.Duration
	dialed atomic.Int32
}

func (l *late) Dial(context.Context, net.Addr, net.Addr) (net.Conn, error) {
	const entry = "*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*4\r\n$3\r\n1-0\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n:0\r\n:0\r\n"
	served, client := net.Pipe()
	first := l.dialed.Add(1) == 1
	go func() {
		go io.Copy(io.Discard, served)
		if first { // the first connection only checks the login
			io.WriteString(served, pingReply)
			return
		}
		io.WriteString(served, ":1\r\n") // reply to CLIENT ID
		time.Sleep(l.after)
		io.WriteString(served, entry)
	}()
	return client, nil
}

// An entry that arrives after a long wait must reach the consumer. Otherwise it would be pending for a consumer that never received
// it.
func TestAnEntryComesAfterALongWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here := serveInProcess(t, &late{fake: fake{serves: true}, after: time.Minute})("127.0.0.1")
		body := `{"consumer": "ann", "wait_ms": 120000}`
		r, err := http.NewRequest("POST", "http://127.0.0.1/v1/streams/s/groups/g/read", strings.NewReader(body))
		must.OK(t, err)
		go r.Write(here)
		resp, err := http.ReadResponse(bufio.NewReader(here), r)
		must.OK(t, err)
		if text, err := io.ReadAll(resp.Body); err != nil || !strings.Contains(string(text), `"1-0"`) {
			t.Errorf("%s: %s, %v", resp.Status, text, err)
		}
	})
}
