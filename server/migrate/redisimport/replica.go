package redisimport

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
)

// replica receives a master's replication stream, an RDB snapshot followed by write commands, and buffers it on disk (see spool).
type replica struct {
	master       server
	notify       func(string) // receives messages for the operator
	to           *spool
	snapshotOnly bool

	// id and began are set before the first byte is written to the spool.
	id    string // the replication ID
	began int64  // the replication offset of the snapshot

	snapshot atomic.Int64 // size of the RDB file; 0 until it is complete
	received atomic.Int64 // bytes of commands received
	applied  atomic.Int64 // bytes of commands that the node has stored
}

// errRestart means that everything must be copied again.
var errRestart = errors.New("a full resynchronization is needed")

// run receives until ctx is done. A broken link resumes at the next byte, as long as that byte is still in the master's backlog.
func (r *replica) run(ctx context.Context) {
	for {
		err := r.receive(ctx)
		switch {
		case err == nil:
			return
		case ctx.Err() != nil:
			r.to.fail(context.Cause(ctx))
			return
		case errors.Is(err, errRestart), errors.Is(err, errSpool), r.id == "":
			r.to.fail(err)
			return
		case r.snapshot.Load() == 0:
			r.to.fail(fmt.Errorf("%w because the replication link broke during the initial copy: %w", errRestart, err))
			return
		}
		r.notify(fmt.Sprintf("Replication link to %s lost (%v). Reconnecting.", r.master, err))
		syncx.Sleep(ctx, time.Second)
	}
}

// receive connects, and receives until the connection ends.
func (r *replica) receive(ctx context.Context) error {
	conn, err := r.master.dial(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	l := &link{Conn: conn, from: bufio.NewReaderSize(conn, 256<<10)}
	if err := r.handshake(l); err != nil {
		return err
	}
	var acks sync.WaitGroup
	stop := make(chan struct{})
	acks.Go(func() { r.acknowledge(l, stop) })
	defer func() {
		close(stop)
		conn.Close()
		acks.Wait()
	}()
	if r.snapshot.Load() == 0 {
		if err := r.receiveSnapshot(l); err != nil {
			return err
		}
	}
	if r.snapshotOnly {
		r.to.endAt(r.snapshot.Load())
		return nil
	}
	return r.receiveCommands(l)
}

// valkeyVersion is the Valkey version whose RDB format package rdb supports.
const valkeyVersion = "9.0.0"

// handshake authenticates, and requests a full or partial resynchronization.
func (r *replica) handshake(l *link) error {
	if login := r.master.login(); login != nil {
		if _, err := l.do(login...); err != nil {
			return err
		}
	}
	if _, err := l.do("PING"); err != nil {
		return err
	}
	if _, err := l.do("REPLCONF", "capa", "eof", "capa", "psync2"); err != nil {
		return err
	}
	// Without this, Valkey writes an older format that can't represent everything. Other servers reject the option.
	if _, err := l.do("REPLCONF", "version", valkeyVersion); err != nil && !errors.Is(err, errRefused) {
		return err
	}
	if r.snapshot.Load() > 0 {
		return r.resume(l)
	}
	reply, err := l.do("PSYNC", "?", "-1")
	if err != nil {
		return err
	}
	words := strings.Fields(reply)
	if len(words) != 3 || words[0] != "+FULLRESYNC" {
		return fmt.Errorf("%w: unexpected reply to PSYNC: %q", errRefused, reply)
	}
	r.id = words[1]
	r.began, err = strconv.ParseInt(words[2], 10, 64)
	return err
}

// resume requests a partial resynchronization after the last byte received.
func (r *replica) resume(l *link) error {
	reply, err := l.do("PSYNC", r.id, strconv.FormatInt(r.began+r.received.Load()+1, 10))
	switch {
	case err != nil:
		return err
	case reply != "+CONTINUE" && reply != "+CONTINUE "+r.id:
		return fmt.Errorf("%w because the source restarted, or its replication backlog (repl-backlog-size) no longer covers the interruption", errRestart)
	}
	r.notify("Replication link restored. No data was lost.")
	return nil
}

// acknowledge sends REPLCONF ACK periodically. A master sends commands only after the first ACK, and drops silent replicas.
//
// The acknowledged offset is one byte less than what the node has stored. WAIT thus counts the import only once the node has the
// write, and FAILOVER, which needs a fully caught-up replica, never chooses the import.
func (r *replica) acknowledge(l *link, stop <-chan struct{}) {
	each := time.NewTicker(100 * time.Millisecond)
	defer each.Stop()
	for {
		select {
		case <-stop:
			return
		case <-each.C:
			offset := int64(0)
			if applied := r.applied.Load(); applied > 0 {
				offset = r.began + applied - 1
			}
			if l.send("REPLCONF", "ACK", strconv.FormatInt(offset, 10)) != nil {
				return // the reader gets an error too
			}
		}
	}
}

// errSpool wraps a failure to buffer the replication stream in a temporary file, for example because the local disk is full.
var errSpool = errors.New("buffer the replication stream in a temporary file")

// receiveSnapshot receives the RDB file, which is either length-prefixed or enclosed in two identical EOF marks.
func (r *replica) receiveSnapshot(l *link) error {
	head, err := l.line()
	if err != nil {
		return err
	}
	text, is := strings.CutPrefix(head, "$")
	mark, marked := strings.CutPrefix(text, "EOF:")
	to := &countingWriter{to: r.to}
	if marked {
		err = r.copyUntil(to, l, []byte(mark))
	} else if size, failed := strconv.ParseInt(text, 10, 64); failed != nil || !is {
		return fmt.Errorf("%w: expected its data, received %q", errRefused, head)
	} else {
		_, err = io.CopyN(to, idleTimeoutReader{l}, size)
	}
	if err == nil {
		r.snapshot.Store(to.n)
	}
	return err
}

// copyUntil copies the data before mark, and consumes mark.
func (r *replica) copyUntil(to io.Writer, l *link, mark []byte) error {
	for {
		if _, err := l.from.Peek(len(mark)); err != nil {
			return err
		}
		b, err := l.from.Peek(l.from.Buffered())
		if err != nil {
			return err
		}
		n, end := len(b)-len(mark)+1, bytes.Index(b, mark)
		if end >= 0 {
			n = end
		}
		if _, err := to.Write(b[:n]); err != nil {
			return err
		}
		if end >= 0 {
			n += len(mark)
		}
		if _, err := l.from.Discard(n); err != nil || end >= 0 {
			return err
		}
		if err := l.SetReadDeadline(time.Now().Add(ioTimeout)); err != nil {
			return err
		}
	}
}

// receiveCommands receives commands until the connection ends.
func (r *replica) receiveCommands(l *link) error {
	_, err := io.Copy(&countingWriter{to: r.to, offset: &r.received}, idleTimeoutReader{l})
	if err == nil {
		err = io.ErrUnexpectedEOF
	}
	return err
}

// idleTimeoutReader reads from a link, and fails if the link is silent for ioTimeout.
type idleTimeoutReader struct{ *link }

// Read implements io.Reader.
func (r idleTimeoutReader) Read(b []byte) (int, error) {
	if err := r.SetReadDeadline(time.Now().Add(ioTimeout)); err != nil {
		return 0, err
	}
	return r.from.Read(b)
}

// countingWriter counts the bytes written to a spool.
type countingWriter struct {
	to     *spool
	n      int64
	offset *atomic.Int64 // may be nil
}

// Write implements io.Writer.
func (c *countingWriter) Write(b []byte) (int, error) {
	n, err := c.to.Write(b)
	c.n += int64(n)
	if c.offset != nil {
		c.offset.Add(int64(n))
	}
	if err != nil {
		err = fmt.Errorf("%w: %w", errSpool, err)
	}
	return n, err
}
