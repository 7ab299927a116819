package standalone

import (
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// socketDir returns a directory whose path is short enough for a Unix socket.
func socketDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "mr")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// dialUnix connects to a Unix socket, and sets a deadline for all later I/O.
func dialUnix(t *testing.T, path string) net.Conn {
	t.Helper()
	c, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(waittest.Patience))
	return c
}

func TestUnixSocket(t *testing.T) {
	t.Parallel()
	for _, listener := range node.Listeners {
		t.Run(listener, func(t *testing.T) {
			node.MarkListener(t, listener)
			path := filepath.Join(socketDir(t), "s")
			p := node.NewServer(t, t.TempDir(), "--listener", listener, "--unixsocket", path, "--unixsocketperm", "750")
			info, err := os.Stat(path)
			if err != nil || info.Mode() != fs.ModeSocket|0o750 {
				t.Fatalf("%v, %v", info, err)
			}
			m := node.DialRaw(t, p.Addr)
			m.Send("MONITOR\r\n")
			m.Expect("+OK\r\n", false, false)
			c := goredis.Patient(&redis.Options{Network: "unix", Addr: path, PoolSize: 1, Protocol: 2, DisableIdentity: true})
			defer c.Close()
			node.MustDo(t, c, "CLIENT", "SETNAME", "local")
			for field, want := range map[string]string{"addr": path + ":0", "laddr": path + ":0", "flags": "U"} {
				if got := node.ClientField(t, p.Client(), "local", field); got != want {
					t.Errorf("%s: %s, want %s", field, got, want)
				}
			}
			node.MustDo(t, c, "SET", "k", strings.Repeat("x", 3*node.MiB))
			if got := node.MustDo(t, c, "STRLEN", "k"); got != int64(3*node.MiB) {
				t.Errorf("STRLEN: %v", got)
			}
			buf := make([]byte, 64<<10)
			seen := ""
			for !strings.Contains(seen, "[0 unix:"+path+"] ") {
				n, err := m.Read(buf)
				if err != nil {
					t.Fatalf("%v; saw %s", err, seen)
				}
				seen += string(buf[:n])
			}
			if got := node.MustDo(t, c, "CONFIG", "GET", "unixsocket"); got.([]any)[1] != path {
				t.Errorf("%v", got)
			}
			if n := node.MustDo(t, p.Client(), "CLIENT", "KILL", "ADDR", path+":0"); n != int64(1) {
				t.Errorf("killed %v", n)
			}
			raw := dialUnix(t, path)
			io.WriteString(raw, "PING\r\nQUIT\r\n")
			if got, err := io.ReadAll(raw); err != nil || string(got) != "+PONG\r\n+OK\r\n" {
				t.Errorf("%q, %v", got, err)
			}
			p.MustStop()
			if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the socket is still there: %v", err)
			}
		})
	}
}

// kill -9 leaves the socket file behind. The next start replaces it.
func TestUnixSocketLeftBehind(t *testing.T) {
	t.Parallel()
	path := filepath.Join(socketDir(t), "s")
	dir := t.TempDir()
	node.NewServer(t, dir, "--unixsocket", path).Kill()
	if _, err := os.Lstat(path); err != nil {
		t.Fatal(err)
	}
	p := node.NewServer(t, dir, "--unixsocket", path)
	raw := dialUnix(t, path)
	io.WriteString(raw, "PING\r\n")
	reply := make([]byte, 7)
	if _, err := io.ReadFull(raw, reply); err != nil || string(reply) != "+PONG\r\n" {
		t.Errorf("%q, %v", reply, err)
	}
	node.Refuses(t, node.Refusal{Args: []string{"--dir", t.TempDir(), "--addr", "127.0.0.1:0", "--unixsocket", path}, WantText: []string{path, "in use"}})
	p.MustStop()
}

// A file that is not a socket is never removed.
func TestUnixSocketSparesFiles(t *testing.T) {
	t.Parallel()
	path := filepath.Join(socketDir(t), "precious")
	if err := os.WriteFile(path, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	node.Refuses(t, node.Refusal{Args: []string{"--dir", t.TempDir(), "--addr", "127.0.0.1:0", "--unixsocket", path}, WantText: []string{path, "not a socket"}})
	if _, err := os.Stat(path); err != nil {
		t.Error(err)
	}
	node.Refuses(t, node.Refusal{Args: []string{"--dir", t.TempDir(), "--unixsocketperm", "789"}, WantText: []string{"unixsocketperm", "octal"}})
}

func TestIPv6(t *testing.T) {
	t.Parallel()
	if ln, err := net.Listen("tcp6", "[::1]:0"); err != nil {
		t.Skip("this machine has no IPv6 loopback")
	} else {
		ln.Close()
	}
	node.OnEachListener(t, []string{"--addr", "[::1]:0"}, func(t *testing.T, p *node.Server) {
		if !strings.HasPrefix(p.Addr, "[::1]:") {
			t.Errorf("ready on %s", p.Addr)
		}
		raw := node.DialRaw(t, p.Addr)
		raw.Send("CLIENT SETNAME six\r\n")
		raw.Expect("+OK\r\n", false, false)
		c := p.Client()
		for field, want := range map[string]string{"addr": raw.LocalAddr().String(), "laddr": p.Addr} {
			if got := node.ClientField(t, c, "six", field); got != want {
				t.Errorf("%s: %s, want %s", field, got, want)
			}
		}
		if n := node.MustDo(t, c, "CLIENT", "KILL", "ADDR", raw.LocalAddr().String(), "LADDR", p.Addr); n != int64(1) {
			t.Errorf("killed %v", n)
		}
		raw.Expect("", true, true)
		if got := node.MustDo(t, c, "CONFIG", "GET", "bind").(map[any]any)["bind"]; got != "::1" {
			t.Errorf("bind: %v", got)
		}
	})
}
