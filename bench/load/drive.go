package load

import (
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
