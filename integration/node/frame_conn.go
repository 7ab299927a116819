package node

import (
	"bufio"
	"io"
	"net"
	"time"

	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/resp/wire"
)

// FrameConn is a connection that returns replies as frames, and keeps pub/sub messages apart from them.
type FrameConn struct {
	net.Conn
	R        *bufio.Reader
	ID       string            // CLIENT ID
	Messages []*resptest.Frame // messages received since they were last collected
}

// DialFrames connects with a protocol version.
func DialFrames(addr string, proto wire.Proto) (*FrameConn, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	s := &FrameConn{Conn: conn, R: bufio.NewReader(conn)}
	id, err := s.Ask("CLIENT", "ID")
	if err != nil {
		return nil, err
	}
	s.ID = id.Text
	if proto == wire.RESP3 {
		_, err = s.Ask("HELLO", "3")
	}
	return s, err
}

// IsMessage reports whether the frame is a pub/sub message.
func IsMessage(f *resptest.Frame) bool {
	if f.Kind != '>' && f.Kind != '*' {
		return false
	}
	switch f.Word(0) {
	case "message", "smessage":
		return len(f.List) == 3
	case "pmessage":
		return len(f.List) == 4
	}
	return false
}

// Ask sends a command and returns its single reply.
func (d *FrameConn) Ask(words ...string) (*resptest.Frame, error) {
	if _, err := io.WriteString(d, Encode(words...)); err != nil {
		return nil, err
	}
	return d.Next()
}

// Next returns the next frame that is not a message, and buffers any messages before it.
func (d *FrameConn) Next() (*resptest.Frame, error) {
	for {
		if err := d.SetReadDeadline(time.Now().Add(waittest.Patience)); err != nil {
			return nil, err
		}
		f, err := resptest.Read(d.R)
		if err != nil || !IsMessage(f) {
			return f, err
		}
		d.Messages = append(d.Messages, f)
	}
}
