package resptest

import (
	"bufio"
	"fmt"
	"net"
)

// Conn is a client connection. The caller sets the deadlines.
type Conn struct {
	net.Conn
	R *bufio.Reader
}

// NewConn returns a client that uses conn.
func NewConn(conn net.Conn) *Conn { return &Conn{conn, bufio.NewReader(conn)} }

// Send sends commands in one write.
func (c *Conn) Send(commands ...[]string) error {
	_, err := c.Write(Encode(commands...))
	return err
}

// Receive reads a reply or a push, and returns its Value.
func (c *Conn) Receive() (any, error) {
	f, err := Read(c.R)
	if err != nil {
		return nil, err
	}
	return f.Value(), nil
}

// Encode returns commands as a client sends them.
func Encode[T string | []byte](commands ...[]T) (b []byte) {
	for _, args := range commands {
		b = fmt.Appendf(b, "*%d\r\n", len(args))
		for _, arg := range args {
			b = fmt.Appendf(b, "$%d\r\n", len(arg))
			b = append(append(b, arg...), "\r\n"...)
		}
	}
	return b
}
