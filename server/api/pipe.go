package api

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"
)

// command is a command with its arguments.
type command struct {
	name string
	args []any
}

// maxUnderWay is how many exchanges of a pipe may wait for their replies. Further ones wait before
// they are sent.
const maxUnderWay = 1024

// errUncertain says that a connection has ended before the reply came.
var errUncertain = errors.New("UNCERTAIN the node has ended the connection, so the outcome is unknown")

// errClosed says that a pipe takes no more commands. The refused commands were not sent.
var errClosed = errors.New("the connection to the node is closed")

// pipe sends the commands of many calls over one connection, without waiting for replies in between.
type pipe struct {
	conn    redis.Conn
	changes uint64         // how often users had changed before the pipe was opened
	room    chan struct{}  // has an element for each exchange whose replies are not complete
	sent    chan *exchange // those, in the order of their replies; closed with the pipe
	flush   chan struct{}  // has an element when there is something to flush

	mu     sync.Mutex // held while commands are written
	closed bool

	// moved is when an exchange has ended, or has begun while there was no other, in Unix nanoseconds.
	moved atomic.Int64
}

// exchange is commands that were sent together, and their replies.
type exchange struct {
	commands int
	replies  []any         // a redis.Error where a command failed
	err      error         // of the connection
	done     chan struct{} // closed with the last reply, or by the end of the connection
}

func newPipe(conn redis.Conn, changes uint64) *pipe {
	p := &pipe{conn: conn, changes: changes, room: make(chan struct{}, maxUnderWay), sent: make(chan *exchange, maxUnderWay), flush: make(chan struct{}, 1)}
	p.moved.Store(time.Now().UnixNano())
	return p
}

// run sends what was written and takes the replies, until the connection ends.
func (p *pipe) run() {
	var flushing sync.WaitGroup
	flushing.Go(func() {
		for range p.flush {
			runtime.Gosched() // calls that can run write their commands first, and one write takes all
			p.mu.Lock()
			err := p.conn.Flush()
			p.mu.Unlock()
			if err != nil {
				p.close()
			}
		}
	})
	defer flushing.Wait()
	var x *exchange
	for {
		reply, err := redis.ReceiveWithTimeout(p.conn, 0) // also while no reply is expected, to notice at once when the connection ends
		var failed redis.Error
		if errors.As(err, &failed) {
			reply = failed
		} else if err != nil {
			p.close()
			p.fail(x)
			return
		}
		if x == nil {
			x = <-p.sent // it was there before its commands were sent, unless the node says something unasked
		}
		if x == nil {
			return // the pipe was closed without any command
		}
		x.replies = append(x.replies, reply)
		if len(x.replies) == x.commands {
			p.end(x)
			x = nil
		}
	}
}

// end ends an exchange.
func (p *pipe) end(x *exchange) {
	p.moved.Store(time.Now().UnixNano())
	close(x.done)
	<-p.room
}

// fail ends the exchange that has some of its replies, if there is one, and all later ones.
func (p *pipe) fail(x *exchange) {
	if x == nil {
		x = <-p.sent // nil: there is none
	}
	for ; x != nil; x = <-p.sent {
		x.err = errUncertain
		p.end(x)
	}
}

// idle reports whether nothing is under way, and since when.
func (p *pipe) idle() (since int64, idle bool) { return p.moved.Load(), len(p.room) == 0 }

// close ends the pipe. Exchanges under way fail.
func (p *pipe) close() {
	_ = p.conn.Close() // before the lock, as this ends a blocked write; an error shows as missing replies
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeLocked()
}

// closeIdle ends the pipe unless something is under way on it.
func (p *pipe) closeIdle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.room) == 0 {
		p.closeLocked()
		_ = p.conn.Close() // nothing was sent
	}
}

func (p *pipe) closeLocked() {
	if p.closed {
		return
	}
	p.closed = true
	close(p.sent)
	close(p.flush)
}

// start sends commands one after the other. With errClosed none was sent.
func (p *pipe) start(ctx context.Context, commands ...command) (*exchange, error) {
	select {
	case p.room <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	x := &exchange{commands: len(commands), replies: make([]any, 0, len(commands)), done: make(chan struct{})}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		<-p.room
		return nil, errClosed
	}
	if len(p.room) == 1 {
		p.moved.Store(time.Now().UnixNano())
	}
	p.sent <- x // there is room
	for _, c := range commands {
		if p.conn.Send(c.name, c.args...) != nil {
			break // the connection has ended, which the replies will show
		}
	}
	select {
	case p.flush <- struct{}{}:
	default:
	}
	return x, nil
}

// wait returns the replies of an exchange.
func (x *exchange) wait(ctx context.Context) ([]any, error) {
	select {
	case <-x.done:
		return x.replies, x.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
