package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestMaxClients(t *testing.T) {
	t.Parallel()
	onBoth(t, []string{"--maxclients", "2"}, func(t *testing.T, p *process) {
		first, second := dialRaw(t, p.Addr), dialRaw(t, p.Addr)
		for _, c := range []rawConn{first, second} {
			c.write("PING\r\n")
			c.expect("+PONG\r\n", false, false)
		}
		dialRaw(t, p.Addr).expect("-ERR max number of clients reached\r\n", true, false)
		first.write("QUIT\r\n")
		first.expect("+OK\r\n", true, false)
		first.Close()
		waittest.Until(t, "a place is free", func() bool {
			c := dialRaw(t, p.Addr)
			defer c.Close()
			c.write("PING\r\n")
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
	onBoth(t, []string{"--client-query-buffer-limit", "1mb"}, func(t *testing.T, p *process) {
		for name, request := range map[string]string{
			"one argument":   "*2\r\n$4\r\nECHO\r\n$2000000\r\n",
			"many arguments": "*30\r\n" + strings.Repeat("$100000\r\n"+strings.Repeat("x", 100000)+"\r\n", 20),
		} {
			t.Run(name, func(t *testing.T) {
				c := dialRaw(t, p.Addr)
				c.write("PING\r\n" + request)
				c.expect("+PONG\r\n", true, true)
			})
		}
		c := dialRaw(t, p.Addr)
		c.write(strings.Repeat("PING\r\n", 300_000)) // together more than the limit, but each request is small
		c.expect(strings.Repeat("+PONG\r\n", 300_000), false, false)
	})
}

func TestProtoMaxBulkLen(t *testing.T) {
	t.Parallel()
	onBoth(t, []string{"--proto-max-bulk-len", "1mb"}, func(t *testing.T, p *process) {
		c := dialRaw(t, p.Addr)
		value := strings.Repeat("x", mib)
		c.write(command("ECHO", value) + fmt.Sprintf("*2\r\n$4\r\nECHO\r\n$%d\r\n", mib+1))
		c.expect(fmt.Sprintf("$%d\r\n%s\r\n", mib, value)+errBulkLength, true, false)
	})
}
