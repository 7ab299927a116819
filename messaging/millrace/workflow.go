package millrace

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/xqreply"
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
// waits for. It returns how many were new. The call is safe to repeat: pass it to messaging.Try for
// retries.
func (b *Broker) AddWorkflow(ctx context.Context, topic, group string, entries []WaitingEntry) (added int, err error) {
	has, err := b.capabilities(ctx)
	if err != nil {
		return 0, err
	}
	if !has.millrace {
		return 0, needsWorkflows(errNotMillrace)
	}
	l, err := b.configureTopic(ctx, has, topic)
	if err != nil {
		return 0, err
	}
	if l.sharded() {
		return 0, messaging.Permanent(fmt.Errorf("%w: a workflow needs a plain stream, not a sharded topic", errors.ErrUnsupported))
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

	var replies []*redis.Cmd
	err = b.transaction(ctx, client, topic, func(p redis.Pipeliner) {
		for _, command := range commands {
			replies = append(replies, p.Do(ctx, command...))
		}
	})
	switch {
	case lacksOption(err):
		return 0, needsWorkflows(err)
	case errcode.Is(err, errcode.Cancelled):
		return 0, messaging.Permanent(messaging.ErrWorkflowCancelled)
	case err != nil:
		return 0, b.explain(ctx, b.Failure(err), slices.Values(commands))
	}

	for _, reply := range replies {
		if reply.Val() != int64(0) {
			added++
		}
	}
	return added, nil
}

// NameOfJob returns the name of the job with an entry ID, and the ID of its workflow. Each is empty if
// the job has none. Unlike Job, it fails if the server cannot tell. It retries as messaging.Try does.
func (b *Broker) NameOfJob(ctx context.Context, topic, group, id string) (name, workflow string, err error) {
	var job xqreply.Job
	err = messaging.Try(ctx, 0, func(ctx context.Context) (err error) {
		job, err = xqreply.JobOf(b.client.Do(ctx, "XQ.JOB", topic, group, id))
		return b.workflowFailure(err)
	})

	switch {
	case err != nil:
		return "", "", err
	case !job.ReportsName:
		return "", "", needsWholeWorkflows(errors.New("XQ.JOB does not report the names of jobs"))
	case job.State == xqreply.JobUnknown:
		return "", "", errors.New("the server no longer knows the job")
	}
	return job.Name, job.Workflow, nil
}

func needsWorkflows(cause error) error {
	return messaging.Permanent(fmt.Errorf("%w: workflows need Millrace 0.9 at feature level 9: %w", errors.ErrUnsupported, cause))
}
