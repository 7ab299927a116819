package redisconn

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/millrace-io/millrace/resp/wire"
)

// maxCopied is the size of the largest reply that ReadOwned copies.
const maxCopied = 4 << 20

// Duplex writes commands and reads replies in their RESP2 encoding, for the paths on which go-redis
// is too slow: its pipelines send nothing while replies are outstanding, and it allocates for every
// element of a reply. One goroutine may write while another reads. Any error ends the connection.
type Duplex struct {
	socket   *socket
	out      *bufio.Writer
	in       []byte // received bytes
	start    int    // position of the next reply in those bytes
	received int64  // total number of bytes
}

// NewDuplex extends an idle connection. c may run commands whenever the Duplex awaits no reply.
func NewDuplex(c *Conn) *Duplex {
	return &Duplex{socket: c.socket, out: bufio.NewWriter(c.socket)}
}

func (d *Duplex) closeOnError(err error) error {
	if err != nil {
		d.socket.fail(err)
	}
	return err
}

// Write buffers encoded commands.
func (d *Duplex) Write(commands []byte) error {
	_, err := d.out.Write(commands)
	return d.closeOnError(err)
}

// WriteCommand buffers a command. It does not copy a large value.
func (d *Duplex) WriteCommand(command []any) error {
	b := wire.AppendArray(d.out.AvailableBuffer(), len(command))
	for _, arg := range command {
		switch arg := arg.(type) {
		case []byte:
			if err := errors.Join(d.Write(wire.AppendBulkHeader(b, len(arg))), d.Write(arg)); err != nil {
				return err
			}
			b = append(d.out.AvailableBuffer(), "\r\n"...)
		case string:
			b = wire.AppendBulkString(b, arg)
		default:
			var number [32]byte
			b = wire.AppendBulk(b, fmt.Append(number[:0], arg))
		}
	}
	return d.Write(b)
}

// Flush sends the buffered commands.
func (d *Duplex) Flush() error { return d.closeOnError(d.out.Flush()) }

// Read returns the next reply, which is well-formed. It is valid until the next call.
func (d *Duplex) Read() ([]byte, error) {
	end := 0
	for open := 1; open > 0; {
		size, elements, err := scanValue(d.in[d.start+end:])
		if size > 0 {
			end += size
			open += elements - 1
		} else if err == nil {
			err = d.fill()
		}
		if err != nil {
			return nil, d.closeOnError(err)
		}
	}
	d.start += end
	return d.in[d.start-end : d.start], nil
}

// fill discards the replies that were returned, and receives more bytes.
func (d *Duplex) fill() error {
	free := int(min(bufferSize+d.received, 64<<10)) // a short-lived connection needs no large buffer
	d.in = slices.Grow(slices.Delete(d.in, 0, d.start), free)
	d.start = 0
	n, err := io.ReadAtLeast(d.socket, d.in[len(d.in):cap(d.in)], 1)
	d.in = d.in[:len(d.in)+n]
	d.received += int64(n)
	return err
}

// ReadOwned is like Read, but the caller owns the reply. A large reply keeps the buffer, so that the connection does not retain it.
func (d *Duplex) ReadOwned() ([]byte, error) {
	reply, err := d.Read()
	if len(reply) <= maxCopied {
		return bytes.Clone(reply), err
	}
	d.in = bytes.Clone(d.in[d.start:])
	d.start = 0
	return reply, nil
}
