//go:build linux

package main

import (
	"bufio"
	"context"
	"fmt"
	"net"

	"github.com/millrace-io/millrace/bench/payload"
)

// connect opens a connection for each unit and sends no handshake, like a PHP script.
func (w *program) connect(ctx context.Context) (int, error) {
	const commands = "*5\r\n$4\r\nXADD\r\n$6\r\nstream\r\n$1\r\n*\r\n$1\r\nf\r\n$%d\r\n%s\r\n" +
		"*4\r\n$4\r\nHSET\r\n$4\r\nhash\r\n$%d\r\n%s\r\n$4\r\ndone\r\n"
	var dialer net.Dialer
	return w.Call(func(_ int, id string) error {
		conn, err := dialer.DialContext(ctx, "tcp", w.Addr)
		if err != nil {
			return err
		}
		defer conn.Close()
		if _, err := fmt.Fprintf(conn, commands, payload.SmallBytes, payload.Small(), len(id), id); err != nil {
			return err
		}
		replies := bufio.NewReader(conn)
		for range 3 { // the ID's length, the ID, and the reply to HSET
			line, err := replies.ReadString('\n')
			if err != nil {
				return err
			}
			if line[0] == '-' {
				return fmt.Errorf("error reply %q", line)
			}
		}
		return nil
	})
}
