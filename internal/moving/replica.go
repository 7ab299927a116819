package moving

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// replica takes what a Redis sends to its replicas into a spool: its keys as an RDB file, then the commands that change them.
type replica struct {
	old  *Old
	tell func(string) // for messages
	to   *spool
	once bool // only the keys, no commands

	history  string       // its name
	began    int64        // the offset in the history at which the commands begin
	snapshot atomic.Int64 // bytes of the RDB file, 0: it is not here yet
	offset   atomic.Int64 // of the last byte that came
}

// errAnew means that everything must be copied again.
var errAnew = errors.New("the copy must begin again")

// run receives until ctx ends. When the link breaks it goes on where it was, as long as the Redis still knows what came then.
func (r *replica) run(ctx context.Context) {
	for {
		err := r.receive(ctx)
		switch {
		case err == nil:
			return
		case ctx.Err() != nil:
			r.to.fail(context.Cause(ctx))
			return
		case errors.Is(err, errAnew), errors.Is(err, errSpool), r.history == "":
			r.to.fail(err)
			return
		case r.snapshot.Load() == 0:
			r.to.fail(fmt.Errorf("%w, as the link broke before all keys had come: %w", errAnew, err))
			return
		}
		r.tell(fmt.Sprintf("The link to %s is broken (%v). It is tried again.", r.old.Name, err))
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// receive connects, and receives until the connection ends.
func (r *replica) receive(ctx context.Context) error {
	conn, err := r.old.Dial(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	l := &link{Conn: conn, from: bufio.NewReaderSize(conn, 256<<10)}
	if err := r.introduce(l); err != nil {
		return err
	}
	acks := make(chan struct{})
	stop := make(chan struct{})
	go func() {
		defer close(acks)
		r.acknowledge(l, stop)
	}()
	defer func() { close(stop); conn.Close(); <-acks }()
	if r.snapshot.Load() == 0 {
		if err := r.takeSnapshot(l); err != nil {
			return err
		}
		if r.once {
			r.endAt(r.began)
			return nil
		}
	}
	return r.takeCommands(l)
}

// valkeyVersion is the version of Valkey whose RDB files package rdb knows.
const valkeyVersion = "9.0.0"

// introduce logs in, and asks for what is missing.
func (r *replica) introduce(l *link) error {
	if login := r.old.login(); login != nil {
		if _, err := l.ask(login...); err != nil {
			return err
		}
	}
	if _, err := l.ask("PING"); err != nil {
		return err
	}
	if _, err := l.ask("REPLCONF", "capa", "eof", "capa", "psync2"); err != nil {
		return err
	}
	// A Valkey writes an older format, which can't hold everything, unless it hears this. Others refuse it.
	if _, err := l.ask("REPLCONF", "version", valkeyVersion); err != nil && !errors.Is(err, errRefused) {
		return err
	}
	history, next := "?", int64(-1)
	if r.snapshot.Load() > 0 {
		history, next = r.history, r.offset.Load()+1
	}
	reply, err := l.ask("PSYNC", history, strconv.FormatInt(next, 10))
	if err != nil {
		return err
	}
	switch words := strings.Fields(reply); {
	case words[0] == "+CONTINUE" && history != "?":
		if len(words) > 1 {
			r.history = words[1]
		}
		r.tell("The link is back. Nothing was lost.")
		return nil
	case words[0] == "+FULLRESYNC" && len(words) == 3:
		if history != "?" {
			return fmt.Errorf("%w, as the Redis no longer knows what it has sent since the link broke (repl-backlog-size)", errAnew)
		}
		r.history = words[1]
		r.began, err = strconv.ParseInt(words[2], 10, 64)
		r.offset.Store(r.began)
		return err
	}
	return fmt.Errorf("%w: it answers PSYNC with %q", errRefused, reply)
}

// acknowledge says again and again how far we are. A Redis begins to send commands only after that, and drops replicas that are silent.
func (r *replica) acknowledge(l *link, stop <-chan struct{}) {
	each := time.NewTicker(100 * time.Millisecond)
	defer each.Stop()
	for {
		select {
		case <-stop:
			return
		case <-each.C:
			if l.say("REPLCONF", "ACK", strconv.FormatInt(r.offset.Load(), 10)) != nil {
				return // the reader notices it, too
			}
		}
	}
}

// errSpool is the error when the disk here takes no more.
var errSpool = errors.New("keep what the Redis sends in a temporary file")

// takeSnapshot receives the RDB file. It comes behind its length, or between two equal marks.
func (r *replica) takeSnapshot(l *link) error {
	head, err := l.line()
	if err != nil {
		return err
	}
	text, is := strings.CutPrefix(head, "$")
	mark, marked := strings.CutPrefix(text, "EOF:")
	to := &counted{to: r.to}
	if marked {
		err = r.copyUntil(to, l, []byte(mark))
	} else if size, failed := strconv.ParseInt(text, 10, 64); failed != nil || !is {
		return fmt.Errorf("%w: it sends %q in place of its data", errRefused, head)
	} else {
		_, err = io.CopyN(to, alive{l}, size)
	}
	if err == nil {
		r.snapshot.Store(to.n)
	}
	return err
}

// copyUntil copies what comes before the mark.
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
		if err := l.SetReadDeadline(time.Now().Add(patience)); err != nil {
			return err
		}
	}
}

// takeCommands receives commands until the connection ends.
func (r *replica) takeCommands(l *link) error {
	_, err := io.Copy(&counted{to: r.to, offset: &r.offset}, alive{l})
	if err == nil {
		err = io.ErrUnexpectedEOF
	}
	return err
}

// alive reads from a link that must not be silent for long.
type alive struct{ *link }

// Read implements io.Reader.
func (a alive) Read(b []byte) (int, error) {
	if err := a.SetReadDeadline(time.Now().Add(patience)); err != nil {
		return 0, err
	}
	return a.from.Read(b)
}

// counted counts what a spool has taken.
type counted struct {
	to     *spool
	n      int64
	offset *atomic.Int64 // nil: none
}

// Write implements io.Writer.
func (c *counted) Write(b []byte) (int, error) {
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

// endAt has the spool end behind that offset of the history.
func (r *replica) endAt(offset int64) { r.to.endAt(r.snapshot.Load() + offset - r.began) }

// Snapshot returns all keys of the Redis, as they are when the part is opened. They come as to a replica that then goes away.
func (o *Old) Snapshot(ctx context.Context, watch func(io.ReadCloser) io.ReadCloser) Part {
	return Part{o.Name, func() (io.ReadCloser, error) {
		r := &replica{old: o, to: newSpool(), once: true}
		go r.run(ctx)
		return watch(r.to), nil
	}}
}
