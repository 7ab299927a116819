package clients

import (
	"net"
	"os"
	"os/exec"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// In a terminal, redis-cli shows a prompt, and argument hints from COMMAND DOCS as the user types.
func TestRedisCLIInteractive(t *testing.T) {
	t.Parallel()
	path := suite.Tool(t, "redis-cli")
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		host, port, err := net.SplitHostPort(p.Addr)
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), path, "-h", host, "-p", port)
		cmd.Env = append(os.Environ(), "TERM=xterm", "HOME="+t.TempDir())
		tty := node.OpenTerminal(t, cmd)
		prompt := p.Addr + "> "
		tty.Shows(prompt)
		tty.Types("xadd ")
		tty.Shows("key [NOMKSTREAM]")
		tty.Types("k 1-1 f v\r")
		tty.Shows("\r\n\"1-1\"\r\n")
		tty.Shows(prompt)
		tty.Types("multi\r")
		tty.Shows(p.Addr + "(TX)> ")
		tty.Types("get no\r")
		tty.Shows("QUEUED")
		tty.Shows("(TX)> ")
		tty.Types("exec\r")
		tty.Shows("1) (nil)")
		tty.Shows(prompt)
		tty.Types("select 2\r")
		tty.Shows(p.Addr + "[2]> ")
		tty.Types("hello 3\r")
		tty.Shows(`1# "server" => "redis"`)
		tty.Shows(p.Addr + "[2]> ")
		tty.Types("xrange\r")
		tty.Shows("(error) ERR wrong number of arguments for 'xrange' command")
		tty.Shows(p.Addr + "[2]> ")
		tty.Types("help xadd\r")
		tty.Shows("summary:\x1b[0m Appends an entry to a stream.")
		tty.Shows(p.Addr + "[2]> ")
		tty.Types("subscribe news\r")
		tty.Shows("3) (integer) 1")
		node.MustDo(t, p.Client(), "PUBLISH", "news", "extra")
		tty.Shows(`3) "extra"`)
		// Closing the terminal is not enough: if SIGHUP is ignored, as under nohup, redis-cli keeps running.
		if err := cmd.Process.Kill(); err != nil {
			t.Error(err)
		}
		_ = cmd.Wait() // killed
	})
}
