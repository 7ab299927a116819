package millrace

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/messaging"
)

// WaitingEntry is an entry that the server adds once a group has finished the named ones.
type WaitingEntry struct {
	Name   string
	After  []string
	Always bool     // it is also added after failures
	Fields []string // names and values
}

// AddWorkflow makes a single attempt to add entries in one transaction. Each must follow those that it
// waits for. The call is safe to repeat: pass it to messaging.Try for retries.
func (b *Broker) AddWorkflow(ctx context.Context, topic, group string, entries []WaitingEntry) error {
	has, err := b.capabilities(ctx)
	if err != nil {
		return err
	}
	if !has.millrace {
		return needsWorkflows(errNotMillrace)
	}
	l, err := b.configureTopic(ctx, has, topic)
	if err != nil {
		return err
	}
	if l.sharded() {
		return messaging.Permanent(fmt.Errorf("%w: a workflow needs a plain stream, not a sharded topic", errors.ErrUnsupported))
	}
	commands, size := make([][]any, len(entries)), 0
	for i, e := range entries {
		command := append([]any{"XQ.SCHEDULE", topic, e.Name, "AFTER", group, len(e.After)}, redisconn.Args(e.After)...)
		if e.Always {
			command = append(command, "ALWAYS")
		}
		commands[i] = append(append(command, "*"), redisconn.Args(e.Fields)...)
		for _, field := range e.Fields {
			size += len(field)
		}
	}
	client, sent := b.clientFor(size)
	defer sent()
	err = b.transaction(ctx, client, topic, func(p redis.Pipeliner) {
		for _, command := range commands {
			p.Do(ctx, command...)
		}
	})
	switch {
	case err == nil:
		return nil
	case lacksOption(err):
		return needsWorkflows(err)
	}
	return b.explain(ctx, b.Failure(err), slices.Values(commands))
}

func needsWorkflows(cause error) error {
	return messaging.Permanent(fmt.Errorf("%w: workflows need Millrace 0.9 at feature level 9: %w", errors.ErrUnsupported, cause))
}
