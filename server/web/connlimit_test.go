package web_test

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// unfinished lists ways to hold a connection open without logging in.
var unfinished = map[string]string{
	"nothing":          "",
	"half a header":    "POST /v1/streams/s/entries HTTP/1.1\r\n",
	"half a body":      "POST /v1/streams/s/entries HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1000\r\n\r\n{",
	"half a form":      "POST /login HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: 1000\r\n\r\nuser=",
	"the begin of h2":  "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
	"a health request": "GET /healthz HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n",
}

// Unauthenticated connections are limited. The oldest are evicted for new ones, so a health check is always answered.
func TestUnauthenticatedConnectionsAreEvicted(t *testing.T) {
	for name, begin := range unfinished {
		t.Run(name, func(t *testing.T) {
			addr := serve(t, &fake{serves: true, replies: "-NOAUTH no\r\n"})
			conns := make([]net.Conn, 100) // more than http-maxclients plus spareConns
			for i := range conns {
				c, err := net.Dial("tcp", addr)
				must.OK(t, err)
				t.Cleanup(func() { c.Close() })
				conns[i] = c
				io.WriteString(c, begin) // fails if the node has already closed the connection
			}
			if status, body := get(t, addr, "/healthz", "", ""); status != http.StatusOK {
				t.Errorf("a health check: %d %s", status, body)
			}
			conns[0].SetReadDeadline(time.Now().Add(waittest.Patience))
			if _, err := io.Copy(io.Discard, conns[0]); errors.Is(err, os.ErrDeadlineExceeded) {
				t.Error("the first connection stays open")
			}
		})
	}
}

// Many connections from one address never evict a connection from another address.
func TestManyConnectionsCloseNoneOfAnotherAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dial := serveInProcess(t, &fake{})
		first := dial("10.0.0.1")
		for range 100 {
			dial("10.0.0.2")
		}
		r, err := http.NewRequest("GET", "http://127.0.0.1/healthz", nil)
		must.OK(t, err)
		go r.Write(first)
		if resp, err := http.ReadResponse(bufio.NewReader(first), r); err != nil || resp.StatusCode != http.StatusOK {
			t.Errorf("the connection of another address: %v", err)
		}
	})
}

// An admitted client keeps its connection. A client beyond the limit gets an error, while health
// checks are still answered.
func TestClientsKeepTheirConnections(t *testing.T) {
	addr := serve(t, &fake{serves: true, replies: "$2\r\nhi\r\n"})
	ask := func(c *http.Client, path string) (status int, again bool) {
		t.Helper()
		trace := &httptrace.ClientTrace{GotConn: func(i httptrace.GotConnInfo) { again = i.Reused }}
		r, err := http.NewRequestWithContext(httptrace.WithClientTrace(t.Context(), trace), "GET", "http://"+addr+path, nil)
		must.OK(t, err)
		resp, err := c.Do(r)
		must.OK(t, err)
		defer resp.Body.Close()
		io.Copy(io.Discard, resp.Body)
		return resp.StatusCode, again
	}
	client := func() *http.Client {
		c := &http.Client{Timeout: waittest.Patience, Transport: new(http.Transport)}
		t.Cleanup(c.CloseIdleConnections)
		return c
	}
	clients := make([]*http.Client, 16)
	for i := range clients {
		clients[i] = client()
		if status, _ := ask(clients[i], "/metrics"); status != http.StatusOK {
			t.Errorf("client %d: %d", i+1, status)
		}
	}
	if status, _ := ask(client(), "/metrics"); status != http.StatusServiceUnavailable {
		t.Errorf("one client too many: %d", status)
	}
	for range 40 {
		if status, _ := ask(client(), "/healthz"); status != http.StatusOK {
			t.Errorf("a health check: %d", status)
		}
	}
	for i, c := range clients {
		if status, again := ask(c, "/metrics"); status != http.StatusOK || !again {
			t.Errorf("client %d again: %d, on the same connection: %v", i+1, status, again)
		}
	}
}
