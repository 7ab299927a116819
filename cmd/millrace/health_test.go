package main

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tidwall/redcon"

	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/server/config"
)

// health checks a running node, with and without HTTP, and detects when no node is running.
func TestHealth(t *testing.T) {
	for name, row := range map[string]struct{ http, want string }{"with HTTP": {ports.Reserve(t), "ready\n"}, "without": {"", "the node is responding\n"}} {
		t.Run(name, func(t *testing.T) {
			c := config.Default()
			c.Dir, c.Addr, c.HTTPAddr = t.TempDir(), ports.Reserve(t), row.http
			node := startInProcess(t, c)
			args := []string{"health", "--addr", node.Addr, "--http-addr", c.HTTPAddr}
			var stdout, stderr bytes.Buffer
			if code := run(args, commandSet{}, &stdout, &stderr); code != 0 || stdout.String() != row.want {
				t.Errorf("exit code %d: %s%s", code, &stdout, &stderr)
			}
			if err := node.Stop(t); err != nil {
				t.Fatal(err)
			}
			if code := run(args, commandSet{}, io.Discard, &stderr); code != 1 || !strings.Contains(stderr.String(), "connection refused") {
				t.Errorf("without a node: exit code %d: %s", code, &stderr)
			}
		})
	}
}

// A node without HTTP is checked over its Redis port. A reply to PING does not mean that clients can write.
func TestHealthWithoutHTTP(t *testing.T) {
	report := func(writes string) string {
		return `{"nodes": [{"writes": {"state": "hangs"}}, {"self": true, "writes": ` + writes + `}]}`
	}
	for _, row := range []struct {
		name, ping, overview string // replies; an empty ping means PONG
		flag, want           string
		code                 int
	}{
		{name: "clients can write", overview: report(`{"state": "ready"}`), want: "the node is responding\n"},
		{name: "no majority", overview: report(`{"state": "no-leader", "why": "partition 0 has no leader", "do": "Start it"}`), want: "partition 0 has no leader. Start it.\n", code: 1},
		{name: "a node is down", overview: `{"look": [{"about": "Node b", "text": "is down. Start it."}], ` + report(`{"state": "ready"}`)[1:], want: "the node is responding\nNode b is down. Start it.\n"},
		{name: "a failure with warnings", overview: `{"look": [{"about": "Node b", "text": "is down."}], ` + report(`{"state": "disk", "why": "full", "do": "Free it"}`)[1:], want: "Free it.\nNode b is down.\n", code: 1},
		{name: "no majority, but it lives", flag: "--alive", want: "the node is responding\n"},
		{name: "no majority since its start", ping: "LOADING it waits", want: "LOADING it waits\n", code: 1},
		{name: "no majority since its start, but it lives", ping: "LOADING it waits", flag: "--alive", want: "the node is responding\n"},
		{name: "an unknown state", overview: report(`{}`), want: "does not report whether it accepts writes\n", code: 1},
		{name: "a user without the right to ask", want: "not checked: grant the user +millrace|overview, or pass the node's --http-addr\n"},
		{name: "an unreadable report", overview: "{", want: "unexpected end of JSON input\n", code: 1},
		{name: "a missing password", ping: "NOAUTH no", want: "NOAUTH no\n", code: 1},
	} {
		t.Run(row.name, func(t *testing.T) {
			addr := ports.Reserve(t)
			listener, err := net.Listen("tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			served := make(chan error, 1)
			go func() {
				served <- redcon.Serve(listener, func(c redcon.Conn, cmd redcon.Command) {
					switch isPing := strings.EqualFold(string(cmd.Args[0]), "PING"); {
					case isPing && row.ping == "":
						c.WriteString("PONG")
					case isPing:
						c.WriteError(row.ping)
					case row.overview == "":
						c.WriteError("NOPERM no")
					default:
						c.WriteBulkString(row.overview)
					}
				}, func(redcon.Conn) bool { return true }, nil)
			}()
			var out bytes.Buffer
			args := strings.Fields("health --http-addr= --addr " + addr + " " + row.flag)
			if code := run(args, commandSet{}, &out, &out); code != row.code || !strings.HasSuffix(out.String(), row.want) {
				t.Errorf("exit code %d, want %d: %s", code, row.code, &out)
			}
			listener.Close()
			<-served
		})
	}
}

func TestFailingHealthIsReadable(t *testing.T) {
	for name, row := range map[string]struct {
		serve      http.HandlerFunc
		wait, want string
	}{
		"warnings": {func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "Clients cannot write here.\nNode b is down.", http.StatusServiceUnavailable)
		}, "1m", "millrace: Clients cannot write here.\nNode b is down.\n"},
		"frozen": {func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, "10ms", "did not respond within 10ms: it is frozen"},
	} {
		t.Run(name, func(t *testing.T) {
			node := httptest.NewServer(row.serve)
			defer node.Close()
			var stderr bytes.Buffer
			args := []string{"health", "--addr", ports.Reserve(t), "--http-addr", node.Listener.Addr().String(), "--wait", row.wait}
			if code := run(args, commandSet{}, io.Discard, &stderr); code != 1 || !strings.Contains(stderr.String(), row.want) {
				t.Errorf("exit code %d: %s", code, &stderr)
			}
		})
	}
}
