package client_test

import (
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/tidwall/redcon"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// failingOnce returns a session to a server that answers the first XQ.CANCEL with an error, or with
// "" closes the connection. It answers all other commands with 1.
func failingOnce(t *testing.T, failure string) *client.Session {
	var first sync.Once
	serve := func(conn net.Conn) {
		defer conn.Close()
		for in := redcon.NewReader(conn); ; {
			command, err := in.ReadCommand()
			reply := ":1"
			if err == nil && string(command.Args[0]) == "XQ.CANCEL" {
				first.Do(func() { reply = failure })
			}
			if err != nil || reply == "" {
				return
			}
			_, _ = io.WriteString(conn, reply+"\r\n")
		}
	}
	server := client.Server{Notify: func(string) {}, Dial: func(string) (*redisconn.Conn, error) {
		near, far := net.Pipe()
		go serve(far)
		return redisconn.New(near, 0), nil
	}}
	s, err := server.Connect(t.Context(), "pipe")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func TestChangeIsRetriedOnlyIfItHasNotRun(t *testing.T) {
	for failure, retried := range map[string]bool{
		"-CLUSTERDOWN no leader":             true,
		"-MOVED 1 other":                     true,
		"-ERR max number of clients reached": true,
		"-UNCERTAIN timed out":               false,
		"":                                   false,
		"-READONLY standby":                  false,
		"-ASK 1 other":                       false,
	} {
		synctest.Test(t, func(t *testing.T) {
			_, err := failingOnce(t, failure).XQ(t.Context()).Cancel("s", "name")
			if (err == nil) != retried {
				t.Errorf("after %q: got %v, want a retry: %t", failure, err, retried)
			}
		})
	}
}
