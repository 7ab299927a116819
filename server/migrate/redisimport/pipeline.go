package redisimport

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/xq"
)

// Limits on the commands that a pipeline has in flight.
const (
	maxSent  = 1 << 14
	maxBytes = 32 << 20
)

// call is the name of a command, followed by its arguments.
type call []any

// size returns the approximate size of the call in bytes.
func (c call) size() (n int) {
	for _, arg := range c {
		switch arg := arg.(type) {
		case []byte:
			n += len(arg)
		case string:
			n += len(arg)
		}
	}
	return n + argumentOverhead*len(c)
}

// argumentOverhead is the approximate protocol overhead per argument.
const argumentOverhead = 16

func toAny[T any](all []T) []any {
	out := make([]any, len(all))
	for i, v := range all {
		out[i] = v
	}
	return out
}

// handler receives a reply or an error reply. If it returns an error, the pipeline fails.
type handler func(reply any, err error) error

// pipeline sends commands to a node without waiting for each reply. Only one goroutine may send.
type pipeline struct {
	conn      *redisconn.Conn // usable only while no command is in flight
	duplex    *redisconn.Duplex
	sent      chan inFlight // in send order; closed by close
	database  int
	databases map[int]bool // databases known to exist on the node

	mu          sync.Mutex // guards the fields below
	answered    sync.Cond
	outstanding int   // commands awaiting a reply
	bytes       int   // total size of those commands
	err         error // first error; nothing is sent after it
}

// inFlight is a command that awaits its reply, or a callback (marker) to run once all earlier commands are answered.
type inFlight struct {
	name    any // of the command
	more    int // further commands that were sent with it by sendEncoded
	size    int
	handler handler // if nil, an error reply fails the pipeline
	marker  func()  // if not nil, a callback to run; no command was sent
}

// newPipeline starts a pipeline. Its goroutine exits after close.
func newPipeline(conn *redisconn.Conn) *pipeline {
	p := &pipeline{conn: conn, duplex: redisconn.NewDuplex(conn), sent: make(chan inFlight, maxSent), databases: map[int]bool{0: true}}
	p.answered.L = &p.mu
	go func() {
		for c := range p.sent {
			p.complete(c, p.receive(c))
		}
	}()
	return p
}

// receive waits for the reply to c. After a failure replies are still read, so that close can wait for the last command.
func (p *pipeline) receive(c inFlight) error {
	if c.marker != nil {
		if p.failure() == nil {
			c.marker()
		}
		return nil
	}
	reply, err := p.readReply(c)
	switch {
	case err != nil && !redisconn.IsReply(err):
		return connectionLost(err)
	case c.handler == nil:
		return err
	}
	return c.handler(reply, err)
}

func connectionLost(err error) error { return fmt.Errorf("connection to the node lost: %w", err) }

// readReply returns the reply to c. For several commands, it returns the first error reply, or else the last reply.
func (p *pipeline) readReply(c inFlight) (any, error) {
	var rejected error
	for range c.more {
		reply, err := p.duplex.Read()
		if err != nil {
			return nil, err
		}
		if reply[0] == '-' && rejected == nil {
			value, _ := redisconn.Decode(reply)
			rejected = value.(error)
		}
	}
	reply, err := p.duplex.ReadOwned()
	if err := cmp.Or(err, rejected); err != nil {
		return nil, err
	}
	return resultOf(decodeReply(c.name, reply))
}

func (p *pipeline) complete(c inFlight, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.outstanding -= 1 + c.more
	p.bytes -= c.size
	if p.err == nil {
		p.err = err
	}
	p.answered.Broadcast()
}

func (p *pipeline) failure() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

// send sends a command. It blocks while too many commands are in flight.
func (p *pipeline) send(c call, h handler) error {
	if err := p.waitFor(p.hasCapacityLocked); err != nil {
		return err
	}
	if err := p.duplex.WriteCommand(c); err != nil {
		return connectionLost(err)
	}
	p.enqueue(inFlight{name: c[0], size: c.size(), handler: h})
	return nil
}

// sendEncoded is like send for one or more encoded commands. It calls h once: see readReply.
func (p *pipeline) sendEncoded(commands []byte, count int, h handler) error {
	if err := p.waitFor(p.hasCapacityLocked); err != nil {
		return err
	}
	if err := p.duplex.Write(commands); err != nil {
		return connectionLost(err)
	}
	p.enqueue(inFlight{more: count - 1, size: len(commands), handler: h})
	return nil
}

// after flushes the commands sent so far, and arranges for f to be called once the node has answered them.
func (p *pipeline) after(f func()) error {
	if err := p.waitFor(p.hasCapacityLocked); err != nil {
		return err
	}
	p.enqueue(inFlight{marker: f})
	return p.duplex.Flush()
}

func (p *pipeline) hasCapacityLocked() bool { return p.outstanding < maxSent && p.bytes < maxBytes }

func (p *pipeline) enqueue(c inFlight) {
	p.mu.Lock()
	p.outstanding += 1 + c.more
	p.bytes += c.size
	p.mu.Unlock()
	p.sent <- c // never blocks: fewer than maxSent commands are in flight
}

// waitFor blocks until the condition holds.
func (p *pipeline) waitFor(holds func() bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil || holds() {
		return p.err
	}
	p.mu.Unlock()
	err := p.duplex.Flush()
	p.mu.Lock()
	for err == nil && p.err == nil && !holds() {
		p.answered.Wait()
	}
	return errors.Join(err, p.err)
}

// wait blocks until every command is answered.
func (p *pipeline) wait() error { return p.waitFor(func() bool { return p.outstanding == 0 }) }

// batch runs commands in a database and returns their replies. Error replies appear in the result as redis.Error values.
func (p *pipeline) batch(database int, calls []call) ([]any, error) {
	replies, err := p.startBatch(database, calls)
	if err == nil {
		err = p.wait()
	}
	if err != nil {
		return nil, err
	}
	return replies, nil
}

// startBatch is like batch, but does not wait. The replies may be read only after wait has succeeded.
func (p *pipeline) startBatch(database int, calls []call) ([]any, error) {
	if err := p.use(database); err != nil {
		return nil, err
	}
	replies := make([]any, len(calls))
	for i, c := range calls {
		err := p.send(c, func(reply any, err error) error {
			replies[i] = reply
			if err != nil {
				replies[i] = err
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return replies, p.duplex.Flush()
}

// do runs one command in the current database, after those in flight. An error reply does not fail
// the pipeline. A null reply is the error redis.Nil.
func (p *pipeline) do(c ...any) *redis.Cmd {
	replies, err := p.batch(p.database, []call{c})
	if err != nil {
		return redis.NewCmdResult(nil, err)
	}
	return redisconn.Value(replies[0])
}

func (p *pipeline) xq() xq.Client { return xq.Client{Do: p.do} }

// resultOf separates an error reply from other replies.
func resultOf(reply any) (any, error) {
	if err, is := reply.(error); is {
		return nil, err
	}
	return reply, nil
}

// use selects a database. It waits for the reply to the first SELECT of each database: after a rejected SELECT, commands would modify
// the wrong database.
func (p *pipeline) use(database int) error {
	switch {
	case database == p.database:
		return nil
	case p.databases[database]:
		p.database = database
		return p.send(call{"SELECT", database}, nil)
	}
	switch err := p.do("SELECT", database).Err(); {
	case hasCode(err, errcode.Err):
		return fmt.Errorf("select database %d on the node (its databases setting must be greater than that number): %w", database, err)
	case err != nil:
		return fmt.Errorf("select database %d on the node: %w", database, err)
	}
	p.database = database
	p.databases[database] = true
	return nil
}

// close waits until the node has run all commands sent, and stops the goroutine. The connection stays open.
func (p *pipeline) close() {
	_ = p.duplex.Flush() // on a broken connection every read fails at once
	close(p.sent)
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.outstanding > 0 {
		p.answered.Wait()
	}
}
