package api

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
)

// maxInFlight is the maximum number of commands on one connection that are awaiting replies. Further
// commands block before they are queued.
const maxInFlight = 1024

// errUncertain means that the connection was closed before the reply arrived.
var errUncertain = errors.New("UNCERTAIN the node closed the connection, so the outcome is unknown")

// errClosed means that the pipe accepts no more commands. The rejected command was not sent.
var errClosed = errors.New("the connection to the node is closed")

// pipe pipelines the commands of many calls over one connection.
type pipe struct {
	conn     *redisconn.Conn
	changes  uint64         // value of Node.UserChanges before the connection was opened
	inFlight chan struct{}  // semaphore with one element per unfinished exchange
	queued   chan *exchange // exchanges that are not yet sent; closed with the pipe

	mu     sync.Mutex // held while an exchange is queued
	closed bool

	// lastProgress is when an exchange last completed, or started on an idle pipe, in Unix nanoseconds.
	lastProgress atomic.Int64
}

// exchange is a command on a pipe.
type exchange struct {
	cmd  redis.Cmder
	done chan struct{} // closed when cmd has its reply or error
}

func newPipe(conn *redisconn.Conn, changes uint64) *pipe {
	p := &pipe{conn: conn, changes: changes, inFlight: make(chan struct{}, maxInFlight), queued: make(chan *exchange, maxInFlight)}
	p.lastProgress.Store(time.Now().UnixNano())
	return p
}

// run sends commands and receives replies until the pipe is closed. Only the common lane supports
// go-redis' typed commands.
func (p *pipe) run(in lane) {
	if in != common {
		p.runDuplex()
		return
	}
	for batch := range p.batches {
		for len(batch) > 0 {
			n := pipelineLength(batch)
			p.runPipeline(batch[:n])
			batch = batch[n:]
		}
	}
}

// batches yields the exchanges that were queued since the previous batch, until the pipe is closed.
func (p *pipe) batches(yield func([]*exchange) bool) {
	var batch []*exchange
	for first := range p.queued {
		runtime.Gosched() // lets runnable calls add their commands, so that one write sends them all
		batch = append(batch[:0], first)
		for range len(p.queued) {
			batch = append(batch, <-p.queued)
		}
		if !yield(batch) {
			return
		}
		clear(batch)
	}
}

// pipelineLength returns how many of the exchanges fit into any socket's buffer, and at least 1.
// go-redis writes a whole pipeline before it reads, while the node may stop reading until its replies
// are read.
func pipelineLength(batch []*exchange) int {
	const socketBuffer, perArgument = 4 << 10, 32 // perArgument covers a header and a number
	size := 0
	for i, x := range batch {
		for _, arg := range x.cmd.Args() {
			text, _ := arg.(string)
			size += perArgument + len(text)
		}
		if size > socketBuffer {
			return max(i, 1)
		}
	}
	return len(batch)
}

// runPipeline runs a batch as a go-redis pipeline.
func (p *pipe) runPipeline(batch []*exchange) {
	ctx := context.Background() // the batch belongs to many calls
	err := redisconn.ErrClosed
	if p.conn.Err() == nil {
		pipeline := p.conn.Pipeline()
		for _, x := range batch {
			_ = pipeline.Process(ctx, x.cmd) // only queues the command
		}
		_, err = pipeline.Exec(ctx)
	}
	if p.conn.Err() != nil {
		p.close()
	}
	for _, x := range batch {
		switch {
		case errors.Is(err, redisconn.ErrClosed):
			p.end(x, errClosed)
		case redisconn.IsFailure(x.cmd.Err()):
			p.end(x, errUncertain)
		default:
			p.end(x, x.cmd.Err())
		}
	}
}

// runDuplex sends commands while earlier ones await their commit or the disk, which a go-redis
// pipeline cannot.
func (p *pipe) runDuplex() {
	duplex := redisconn.NewDuplex(p.conn)
	sent := make(chan *exchange, maxInFlight)
	var receiving sync.WaitGroup
	receiving.Go(func() { p.receive(duplex, sent) })
	for batch := range p.batches {
		for _, x := range batch {
			args := x.cmd.Args()
			sent <- x
			_ = duplex.WriteCommand(args) // an error closes the connection, which receive detects
		}
		_ = duplex.Flush()
	}
	close(sent)
	receiving.Wait()
}

// receive completes the sent exchanges, which must be untyped commands.
func (p *pipe) receive(duplex *redisconn.Duplex, sent <-chan *exchange) {
	for {
		encoded, err := duplex.ReadOwned() // also when no reply is expected, to detect a closed connection immediately
		if err != nil || len(sent) == 0 {
			break
		}
		x := <-sent
		reply := redisconn.DecodeOwned(encoded)
		x.cmd.(*redis.Cmd).SetVal(reply)
		p.end(x, redisconn.Value(reply).Err())
	}
	p.close()
	for x := range sent {
		p.end(x, errUncertain)
	}
}

// end completes an exchange.
func (p *pipe) end(x *exchange, err error) {
	x.cmd.SetErr(err)
	p.lastProgress.Store(time.Now().UnixNano())
	<-p.inFlight
	close(x.done)
}

// idle returns the time of the last progress, and reports whether no exchange is in flight.
func (p *pipe) idle() (since int64, idle bool) { return p.lastProgress.Load(), len(p.inFlight) == 0 }

// close closes the pipe. In-flight exchanges fail.
func (p *pipe) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeLocked()
}

// closeIdle closes the pipe unless an exchange is in flight.
func (p *pipe) closeIdle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.inFlight) == 0 {
		p.closeLocked()
	}
}

func (p *pipe) closeLocked() {
	if p.closed {
		return
	}
	p.closed = true
	close(p.queued)
	_ = p.conn.Close() // an error surfaces as missing replies
}

// start queues a command. Commands are sent in the order in which they were queued.
func (p *pipe) start(ctx context.Context, cmd redis.Cmder) (*exchange, error) {
	select {
	case p.inFlight <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	x := &exchange{cmd: cmd, done: make(chan struct{})}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		<-p.inFlight
		return nil, errClosed
	}
	if len(p.inFlight) == 1 {
		p.lastProgress.Store(time.Now().UnixNano())
	}
	p.queued <- x // cannot block: inFlight bounds the queue
	return x, nil
}

// wait blocks until the exchange completes, and returns the command's error.
func (e *exchange) wait(ctx context.Context) error {
	select {
	case <-e.done:
		return e.cmd.Err()
	case <-ctx.Done():
		return ctx.Err()
	}
}
