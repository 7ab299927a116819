package load

import (
	"net"
	"time"

	"github.com/millrace-io/millrace/internal/loadgen"
)

// Each runs fn on all connections concurrently. It returns the elapsed time and the first error.
func Each(conns []*Conn, fn func(i int, c *Conn) error) (time.Duration, error) {
	return loadgen.Concurrently(len(conns), func(i int) error { return fn(i, conns[i]) })
}

// Pipeline sends n commands in pipelines of the given depth, and reads every reply. next returns the i-th command.
func (c *Conn) Pipeline(n, depth int, next func(i int) []byte) error {
	for sent := 0; sent < n; {
		batch := min(depth, n-sent)
		for i := range batch {
			if err := c.Send(next(sent + i)); err != nil {
				return err
			}
		}
		if err := c.Flush(); err != nil {
			return err
		}
		for range batch {
			if _, err := c.Receive(); err != nil {
				return err
			}
		}
		sent += batch
	}
	return nil
}

// PipelineLarge is like Pipeline, but sends each pipeline with one system call, and copies no command.
func (c *Conn) PipelineLarge(n, depth int, next func() []byte) error {
	for ; n > 0; n -= depth {
		pipeline := make(net.Buffers, min(depth, n))
		for i := range pipeline {
			pipeline[i] = next()
		}
		if _, err := pipeline.WriteTo(c.Conn); err != nil {
			return err
		}

		for range min(depth, n) {
			if err := skipReply(c.r); err != nil {
				return err
			}
		}
	}
	return nil
}
