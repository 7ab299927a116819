package xq

import (
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/internal/xqreply"
)

// ErrNoStream means that a stream does not exist.
var ErrNoStream = errors.New("no such stream")

// NoStream returns ErrNoStream with the stream's name.
func NoStream(name string) error { return fmt.Errorf("%w: %q", ErrNoStream, name) }

// Info describes a stream with all its groups.
func (c Client) Info(stream string) (xqreply.Info, error) {
	reply := c.Do(InfoCommand(stream)...)
	return xqreply.InfoOf(reply.Val()), reply.Err()
}

// Group describes one group.
func (c Client) Group(stream, group string) (xqreply.Group, error) {
	reply := c.Do(append(InfoCommand(stream), group)...)
	if groups := xqreply.InfoOf(reply.Val()).Groups; len(groups) > 0 {
		return groups[0], nil
	}
	return xqreply.Group{}, reply.Err()
}

// InfoCommand returns XQ.INFO for a pipeline.
func InfoCommand(stream string) []any { return []any{"XQ.INFO", stream} }
