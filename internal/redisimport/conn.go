package redisimport

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/millrace-io/millrace/resp/wire"
)

// Conn is a connection that can pipeline commands and replies in their RESP2 encoding. Redigo alone allocates for every argument and
// every element of a reply, which costs more than the node needs to run the commands.
//
// The methods of redis.Conn may be used only while no encoded command awaits its reply. One goroutine may write while another reads.
// Any error closes the connection.
type Conn struct {
	redis.Conn
	socket net.Conn
	out    *bufio.Writer
	in     []byte // received bytes
	start  int    // position of the next reply in those bytes
}

// NewConn extends an idle connection. socket is the transport of conn, and timeout limits each read and write, unless it is 0.
func NewConn(conn redis.Conn, socket net.Conn, timeout time.Duration) *Conn {
	if timeout > 0 {
		socket = timedSocket{socket, timeout}
	}
	return &Conn{Conn: conn, socket: socket, out: bufio.NewWriter(socket)}
}

type timedSocket struct {
	net.Conn
	timeout time.Duration
}

func (s timedSocket) Read(b []byte) (int, error) {
	_ = s.SetReadDeadline(time.Now().Add(s.timeout)) // if the socket is closed, Read fails too
	return s.Conn.Read(b)
}

func (s timedSocket) Write(b []byte) (int, error) {
	_ = s.SetWriteDeadline(time.Now().Add(s.timeout)) // if the socket is closed, Write fails too
	return s.Conn.Write(b)
}

func (c *Conn) closeOnError(err error) error {
	if err != nil {
		_ = c.socket.Close() // err takes precedence
	}
	return err
}

// write buffers encoded commands.
func (c *Conn) write(commands []byte) error {
	_, err := c.out.Write(commands)
	return c.closeOnError(err)
}

// writeCall buffers a command. It does not copy a large value.
func (c *Conn) writeCall(command call) error {
	b := wire.AppendArray(c.out.AvailableBuffer(), len(command))
	for _, arg := range command {
		switch arg := arg.(type) {
		case []byte:
			if err := errors.Join(c.write(wire.AppendBulkHeader(b, len(arg))), c.write(arg)); err != nil {
				return err
			}
			b = append(c.out.AvailableBuffer(), "\r\n"...)
		case string:
			b = wire.AppendBulkString(b, arg)
		default:
			var number [32]byte
			b = wire.AppendBulk(b, fmt.Append(number[:0], arg))
		}
	}
	return c.write(b)
}

func (c *Conn) flush() error { return c.closeOnError(c.out.Flush()) }

// read returns the next reply, which is well-formed. It is valid until the next call.
func (c *Conn) read() ([]byte, error) {
	end := 0
	for open := 1; open > 0; {
		size, elements, err := scanValue(c.in[c.start+end:])
		if size > 0 {
			end += size
			open += elements - 1
		} else if err == nil {
			err = c.fill()
		}
		if err != nil {
			return nil, c.closeOnError(err)
		}
	}
	c.start += end
	return c.in[c.start-end : c.start], nil
}

// fill discards the replies that were returned, and receives more bytes.
func (c *Conn) fill() error {
	const minRead = 64 << 10
	c.in = slices.Grow(slices.Delete(c.in, 0, c.start), minRead)
	c.start = 0
	n, err := io.ReadAtLeast(c.socket, c.in[len(c.in):cap(c.in)], 1)
	c.in = c.in[:len(c.in)+n]
	return err
}

// readOwned is like read, but the caller owns the reply. A large reply keeps the buffer, so that the connection does not retain it.
func (c *Conn) readOwned() ([]byte, error) {
	reply, err := c.read()
	if len(reply) <= maxWhole {
		return bytes.Clone(reply), err
	}
	c.in = bytes.Clone(c.in[c.start:])
	c.start = 0
	return reply, nil
}

// roundTrip runs commands and returns their replies. Error replies appear in the result as redis.Error values. A transaction must span
// all the calls.
func (c *Conn) roundTrip(calls []call) ([]any, error) {
	for _, one := range calls {
		if err := c.writeCall(one); err != nil {
			return nil, err
		}
	}
	if err := c.flush(); err != nil {
		return nil, err
	}
	replies := make([]any, len(calls))
	for i, one := range calls {
		reply, err := c.readOwned()
		switch {
		case err != nil:
			return nil, err
		case one[0] == "EXEC":
			replies[i] = decodeTransaction(calls[1:i], reply)
		default:
			replies[i] = decodeReply(one[0], reply)
		}
	}
	return replies, nil
}
