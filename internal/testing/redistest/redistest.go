package redistest

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Program returns the path of redis-server. If that is not installed, it calls suite.Missing.
func Program(t testing.TB) string {
	t.Helper()
	return suite.Tool(t, "redis-server")
}

// Start starts redis-server as Serve does, with DEBUG enabled, and returns its address.
func Start(t testing.TB, args ...string) (addr string) {
	t.Helper()
	return Serve(t, Program(t), append([]string{"--enable-debug-command", "yes"}, args...)...)
}

// StartURL starts redis-server as Serve does, and returns its URL.
func StartURL(t testing.TB) (url string) {
	t.Helper()
	return "redis://" + Serve(t, Program(t))
}

// Dial starts redis-server as Serve does, and returns a connection to it. It skips the test unless
// that is Redis 7.0, whose differences from Millrace the tests know.
func Dial(t testing.TB) *resptest.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", Serve(t, Program(t)))
	must.OK(t, err)
	t.Cleanup(func() { conn.Close() })
	c := resptest.NewConn(conn)
	must.OK(t, c.Send([]string{"INFO", "server"}))
	info, err := c.Receive()
	must.OK(t, err)
	if !strings.Contains(fmt.Sprint(info), "redis_version:7.0.") {
		suite.Missing(t, "redis-server is not version 7.0")
	}
	return c
}

// Serve runs the Redis or Valkey at path on a free port, without persistence, and returns its address.
func Serve(t testing.TB, path string, args ...string) string {
	t.Helper()
	addr := ports.Reserve(t)
	_, port, err := net.SplitHostPort(addr)
	must.OK(t, err)
	common := []string{"--port", port, "--bind", "127.0.0.1", "--save", "", "--appendonly", "no", "--slowlog-log-slower-than", "60000000", "--dir", t.TempDir()}
	Run(t, addr, path, append(common, args...)...)
	return addr
}

// ServeConfig runs the Redis or Valkey at path on a free port, from a configuration file with the given directives. Sentinel and
// CONFIG REWRITE require such a file.
func ServeConfig(t testing.TB, path, directives string, args ...string) (addr, file string) {
	t.Helper()
	addr, file = ports.Reserve(t), filepath.Join(t.TempDir(), "redis.conf")
	_, port, err := net.SplitHostPort(addr)
	must.OK(t, err)
	must.OK(t, os.WriteFile(file, fmt.Appendf(nil, "port %s\nbind 127.0.0.1\ndir %q\n%s\n", port, filepath.Dir(file), directives), 0o600))
	Run(t, addr, path, append([]string{file}, args...)...)
	return addr, file
}

// Run runs a server with exactly these arguments until the test ends, and waits until it answers on
// addr. The channel is closed when the process has exited.
func Run(t testing.TB, addr, path string, args ...string) (*os.Process, <-chan struct{}) {
	t.Helper()
	cmd := exec.Command(path, args...)
	cmd.Env = append(os.Environ(), "LC_ALL=C") // makes SORT ALPHA compare bytes, as Millrace does
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &log, &log, time.Second // a forked save process may outlive the server
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err := cmd.Wait()
		if err != nil && t.Context().Err() == nil {
			_, report, _ := strings.Cut(log.String(), "BUG REPORT START")
			t.Logf("%s on %s has ended (%v): %.3000s", path, addr, err, report)
		}
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-ended
	})
	waittest.Until(t, fmt.Sprint("redis-server has read its data and answers on ", addr), func() bool {
		select {
		case <-ended:
			t.Fatalf("redis-server has ended:\n%s", &log)
		default:
		}
		return Answers(addr)
	})
	return cmd.Process, ended
}

// Answers reports whether a Redis responds and has finished loading.
func Answers(addr string) bool {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		return false
	}
	defer c.Close()
	fmt.Fprint(c, "PING\r\n")
	reply, err := bufio.NewReader(c).ReadString('\n')
	return err == nil && !strings.HasPrefix(reply, "-LOADING")
}
