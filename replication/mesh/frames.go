package mesh

import (
	"bufio"
	"errors"
	"net"
	"os"
	"time"

	"github.com/millrace-io/millrace/internal/recycle"
)

// Each side sends a ping when it has sent nothing else for pingEvery. A connection that receives nothing for silenceTimeout is dead.
// Every byte resets the timeout, so a slow large frame does not trigger it.
const (
	pingEvery      = time.Second
	silenceTimeout = 3 * time.Second
)

var (
	errSilent = errors.New("timed out waiting for data from the peer")
	errClosed = errors.New("connection closed")
)

// frames is a connection that carries frames in both directions, and detects a dead peer.
type frames struct {
	conn net.Conn
	out  *sendQueue
}

func newFrames(conn net.Conn, queue int) *frames {
	return &frames{conn: conn, out: newSendQueue(queue)}
}

// send queues one frame. It returns false if the connection is closed or the queue is full.
func (f *frames) send(head []byte, body ...[]byte) bool { return f.out.add(head, body...) }

// serve reads and writes until the connection fails, and returns the cause. It handles each frame before it reads the next. A frame is
// valid only during the call to handle.
func (f *frames) serve(handle func(frame []byte) error) error {
	wrote := make(chan error, 1)
	go func() {
		err := f.write()
		_ = f.conn.Close() // unblocks the reader
		wrote <- err
	}()
	err := f.read(handle)
	f.out.close()
	_ = f.conn.Close() // unblocks the writer
	if werr := <-wrote; errors.Is(err, net.ErrClosed) && !errors.Is(werr, errClosed) {
		return werr
	}
	return err
}

func (f *frames) read(handle func(frame []byte) error) error {
	r := bufio.NewReaderSize(idleTimeoutConn{f.conn}, chunkSize)
	var buf []byte
	var keeper recycle.Buffer
	for {
		frame, err := readFrame(r, buf)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return errSilent
		}
		if err != nil {
			return err
		}
		if len(frame) > 0 {
			if err := handle(frame); err != nil {
				return err
			}
		}
		buf = keeper.Keep(frame)
	}
}

// idleTimeoutConn is a connection whose reads time out only after silenceTimeout without data.
type idleTimeoutConn struct{ net.Conn }

// Read waits again if it notices its deadline late. This process was then stalled: data may be waiting, or the
// peer may have been stalled with it.
func (c idleTimeoutConn) Read(b []byte) (n int, err error) {
	const stalledAfter, maxWaits = pingEvery / 4, 4
	for range maxWaits {
		deadline := time.Now().Add(silenceTimeout)
		if err := c.SetReadDeadline(deadline); err != nil {
			return 0, err
		}
		n, err = c.Conn.Read(b)
		if n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(deadline) < stalledAfter {
			break
		}
	}
	return n, err
}

// write writes the queued frames and pings. It needs no deadline: the reader detects a dead peer, and a slow peer is harmless because
// the queue is bounded.
func (f *frames) write() error {
	idle := time.NewTimer(pingEvery)
	defer idle.Stop()
	var ping [frameHead]byte
	var taken, rest [][]byte
	for {
		var closed bool
		taken, closed = f.out.drain(taken[:0])
		if closed {
			return errClosed
		}
		if len(taken) == 0 {
			select {
			case <-f.out.ready:
				f.out.awaitBurst()
				continue
			case <-idle.C:
				if _, err := f.conn.Write(ping[:]); err != nil {
					return err
				}
				idle.Reset(pingEvery)
				continue
			}
		}
		rest = append(rest[:0], taken...)
		buffers := net.Buffers(rest) // WriteTo consumes its receiver, and taken is still needed
		if _, err := buffers.WriteTo(f.conn); err != nil {
			return err
		}
		f.out.written(taken)
		clear(taken)
		idle.Reset(pingEvery)
	}
}
