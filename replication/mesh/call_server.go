package mesh

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"time"
)

// maxRunning bounds the concurrent calls of one connection. At the limit, reading pauses until a call has finished.
const maxRunning = 64

// maxErrorText bounds the text of a handler's error on the wire.
const maxErrorText = 64 << 10

// serveCalls runs the calls that arrive on a connection until it closes, and then waits for the running calls.
func (m *Mesh) serveCalls(ctx context.Context, c *connection) {
	ctx, cancel := context.WithCancel(ctx)
	a := callServer{mesh: m, frames: newFrames(c.conn, callQueue), peer: c.peer, slots: make(chan struct{}, maxRunning)}
	err := a.serve(func(frame []byte) error { return a.handle(ctx, frame) })
	cancel()
	a.running.Wait()
	m.logger.Debug("RPC connection from node closed", "node", fmt.Sprintf("%016x", c.peer.Node), "err", err)
}

type callServer struct {
	*frames
	mesh    *Mesh
	peer    Identity
	slots   chan struct{}
	running sync.WaitGroup
}

func (s *callServer) handle(ctx context.Context, frame []byte) error {
	if len(frame) < requestHead || frame[0] != frameRequest {
		return errUnexpected
	}
	id := binary.LittleEndian.Uint64(frame[1:])
	fn := s.mesh.handlers[frame[9]]
	if fn == nil {
		s.reply(frameError, id, []byte(unknownKind(s.mesh.options.Self().Node, Kind(frame[9]))))
		return nil
	}
	wait := time.Duration(binary.LittleEndian.Uint32(frame[10:])) * time.Millisecond
	body := append([]byte{}, frame[requestHead:]...)
	s.slots <- struct{}{} // each call releases its slot, at the latest at its deadline
	s.running.Go(func() {
		defer func() { <-s.slots }()
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		out, err := fn(ctx, s.peer, body)
		switch {
		case err != nil:
			text := err.Error()
			s.reply(frameError, id, []byte(text[:min(len(text), maxErrorText)]))
		case len(out) > maxCallBody:
			s.reply(frameError, id, []byte(errBodySize.Error()))
		default:
			s.reply(frameAnswer, id, out)
		}
	})
	return nil
}

// reply queues a response. A full queue means that the caller is not reading its responses. reply then closes the connection, so that
// the caller does not wait for a dropped response.
func (s *callServer) reply(kind byte, id uint64, body []byte) {
	head := binary.LittleEndian.AppendUint64([]byte{kind}, id)
	if !s.send(head, body) {
		_ = s.conn.Close()
	}
}

// unknownKind is the error text for a call without a handler. Callers compare it, so it must not change.
func unknownKind(node uint64, kind Kind) string {
	return fmt.Sprintf("node %016x answers no calls of kind %d", node, kind)
}
