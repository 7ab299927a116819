package redistest

import (
	"net"
	"os/exec"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Start starts a Redis server, and stops it when the test ends. It skips the test if redis-server is not installed.
func Start(t testing.TB) (url string) {
	t.Helper()
	program, err := exec.LookPath("redis-server")
	if err != nil {
		t.Skip(err)
	}
	addr, err := ports.Addr()
	if err != nil {
		t.Fatal(err)
	}
	c := exec.Command(program, "--port", addr[len("127.0.0.1:"):], "--bind", "127.0.0.1", "--save", "", "--dir", t.TempDir())
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = c.Process.Kill()
		_ = c.Wait()
	})
	waittest.Until(t, "redis-server answers", func() bool {
		nc, err := net.Dial("tcp", addr)
		if err == nil {
			_ = nc.Close()
		}
		return err == nil
	})
	return "redis://" + addr
}
