package moving

import (
	"errors"
	"fmt"
	"sync"

	"github.com/gomodule/redigo/redis"
)

// Bounds for what a pipeline has sent and the node has not answered yet.
const (
	maxSent  = 1 << 14
	maxBytes = 32 << 20
)

// pipeline sends commands to a node without waiting for the reply to each. One goroutine may send.
type pipeline struct {
	conn     redis.Conn
	sent     chan command // in their order; close closes it
	database int

	mu      sync.Mutex // covers what follows
	settled sync.Cond  // a command was answered
	flying  int        // commands without a reply
	bytes   int        // their size
	total   int64      // commands that were ever sent
	err     error      // the first one; nothing is sent after it
}

// command is one that was sent.
type command struct {
	size int
	// then gets the reply, in the order of the commands. err is an error that the node has answered. What then returns ends
	// the pipeline. nil: an error ends it.
	then func(reply any, err error) error
}

// newPipeline begins a pipeline. Its goroutine ends after close.
func newPipeline(conn redis.Conn) *pipeline {
	p := &pipeline{conn: conn, sent: make(chan command, maxSent)}
	p.settled.L = &p.mu
	go func() {
		for c := range p.sent {
			p.answered(c)
		}
	}()
	return p
}

// answered waits for the reply to c.
func (p *pipeline) answered(c command) {
	err := p.failure()
	if err == nil {
		err = p.receive(c)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.flying--
	p.bytes -= c.size
	if p.err == nil {
		p.err = err
	}
	p.settled.Broadcast()
}

func (p *pipeline) receive(c command) error {
	reply, err := p.conn.Receive()
	if refused := redis.Error(""); err != nil && !errors.As(err, &refused) {
		return fmt.Errorf("the connection to the node is lost: %w", err)
	}
	if c.then == nil {
		return err
	}
	return c.then(reply, err)
}

func (p *pipeline) failure() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

// send sends a command of about that many bytes. It waits while too much is without a reply.
func (p *pipeline) send(c command, name string, args ...any) error {
	if err := p.waitFor(func() bool { return p.flying < maxSent && p.bytes < maxBytes }); err != nil {
		return err
	}
	if err := p.conn.Send(name, args...); err != nil {
		return err
	}
	p.mu.Lock()
	p.flying++
	p.total++
	p.bytes += c.size
	p.mu.Unlock()
	p.sent <- c // has room, as fewer than maxSent are without a reply
	return nil
}

// waitFor waits until the condition holds.
func (p *pipeline) waitFor(holds func() bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil || holds() {
		return p.err
	}
	p.mu.Unlock()
	err := p.conn.Flush()
	p.mu.Lock()
	for err == nil && p.err == nil && !holds() {
		p.settled.Wait()
	}
	return errors.Join(err, p.err)
}

// wait waits until everything is answered.
func (p *pipeline) wait() error { return p.waitFor(func() bool { return p.flying == 0 }) }

// ask sends a command, and waits for its reply.
func (p *pipeline) ask(take func(reply any) error, name string, args ...any) error {
	then := func(reply any, err error) error {
		if err != nil {
			return err
		}
		return take(reply)
	}
	if err := p.send(command{then: then}, name, args...); err != nil {
		return err
	}
	return p.wait()
}

// use selects a database.
func (p *pipeline) use(database int) error {
	if database == p.database {
		return nil
	}
	p.database = database
	return p.send(command{}, "SELECT", database)
}

// close ends the goroutine. The connection stays open.
func (p *pipeline) close() { close(p.sent) }
