package standalone

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestMaxClients(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, []string{"--maxclients", "2"}, func(t *testing.T, p *node.Server) {
		first, second := node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr)
		for _, c := range []node.RawConn{first, second} {
			c.Send("PING\r\n")
			c.Expect("+PONG\r\n", false, false)
		}
		node.DialRaw(t, p.Addr).Expect("-ERR max number of clients reached\r\n", true, false)
		first.Send("QUIT\r\n")
		first.Expect("+OK\r\n", true, false)
		first.Close()
		waittest.Until(t, "a place is free", func() bool {
			c := node.DialRaw(t, p.Addr)
			defer c.Close()
			c.Send("PING\r\n")
			reply := make([]byte, 5)
			_, err := c.Read(reply)
			return err == nil && string(reply) == "+PONG"
		})
	})
}

// A request larger than client-query-buffer-limit closes the connection without a reply, long before all its bytes have arrived.
func TestClientQueryBufferLimit(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends many megabytes")
	t.Parallel()
	node.OnEachListener(t, []string{"--client-query-buffer-limit", "1mb"}, func(t *testing.T, p *node.Server) {
		for name, request := range map[string]string{
			"one argument":   "*2\r\n$4\r\nECHO\r\n$2000000\r\n",
			"many arguments": "*30\r\n" + strings.Repeat("$100000\r\n"+strings.Repeat("x", 100000)+"\r\n", 20),
		} {
			t.Run(name, func(t *testing.T) {
				c := node.DialRaw(t, p.Addr)
				c.Send("PING\r\n" + request)
				c.Expect("+PONG\r\n", true, true)
			})
		}
		c := node.DialRaw(t, p.Addr)
		c.Send(strings.Repeat("PING\r\n", 300_000)) // together more than the limit, but each request is small
		c.Expect(strings.Repeat("+PONG\r\n", 300_000), false, false)
	})
}

func TestProtoMaxBulkLen(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, []string{"--proto-max-bulk-len", "1mb"}, func(t *testing.T, p *node.Server) {
		c := node.DialRaw(t, p.Addr)
		value := strings.Repeat("x", node.MiB)
		c.Send(node.Encode("ECHO", value) + fmt.Sprintf("*2\r\n$4\r\nECHO\r\n$%d\r\n", node.MiB+1))
		c.Expect(fmt.Sprintf("$%d\r\n%s\r\n", node.MiB, value)+errBulkLength, true, false)
	})
}
