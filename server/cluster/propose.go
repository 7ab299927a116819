package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// proposeWithin is how long a command to the meta group may take when no operator waits for it.
const proposeWithin = 5 * time.Second

// RefusedError is returned when the meta group rejects a command.
type RefusedError struct{ Text string }

func (e *RefusedError) Error() string { return e.Text }

// reply is a replication.Replier for a goroutine that waits for the reply.
type reply chan []byte

func (r reply) Fill(_ replication.Outcome, b []byte) { r <- bytes.Clone(b) }

// propose submits a command to the meta group, and blocks until it is applied locally. If ctx ends first, the command may still be
// applied later. All commands are idempotent.
func (m *Meta) propose(ctx context.Context, words ...string) (int64, error) {
	to := make(reply, 1)
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	m.meta.Submit([]*replication.Request{{Args: args, To: to}})
	select {
	case <-ctx.Done():
		return 0, fmt.Errorf("meta group, %s: %w", words[0], ctx.Err())
	case b := <-to:
		return result(b)
	}
}

func result(b []byte) (int64, error) {
	text := string(bytes.TrimSuffix(b, []byte("\r\n")))
	switch {
	case text == "":
		return 0, errors.New("meta group: stopped")
	case text[0] == '-':
		return 0, &RefusedError{strings.TrimPrefix(text[1:], "ERR ")}
	}
	return strconv.ParseInt(text[1:], 10, 64)
}

// try is like propose, but only logs errors. It is for callers that retry anyway.
func (m *Meta) try(ctx context.Context, words ...string) {
	ctx, cancel := context.WithTimeout(ctx, proposeWithin)
	defer cancel()
	if _, err := m.propose(ctx, words...); err != nil && ctx.Err() == nil {
		m.c.o.Logger.Warn("meta group command failed", "code", "cluster-change-failed", "command", words[0], "err", err)
	}
}

// Remove starts the removal of a node, which may be this node or another, up or down. It returns once the meta group has committed the
// request; WaitGone waits until the node has left.
func (m *Meta) Remove(ctx context.Context, node uint64) error {
	_, err := m.propose(ctx, meta.CmdRemove, meta.FormatID(node))
	return err
}

// CancelRemoval cancels the removal of a node that has not left yet. The node must then be restarted.
func (m *Meta) CancelRemoval(ctx context.Context, node uint64) error {
	_, err := m.propose(ctx, meta.CmdKeep, meta.FormatID(node))
	return err
}

// WaitGone waits until a node is no longer a member of any group.
func (m *Meta) WaitGone(ctx context.Context, node uint64) error {
	if err := syncx.Until(ctx, busyPace, func() bool { return !m.hasNode(node) }); err != nil {
		return fmt.Errorf("UNCERTAIN node %s is leaving, but is still a member of a Raft group; the removal continues, "+
			"see millrace cluster status: %w", meta.FormatID(node), err)
	}
	return nil
}

func (m *Meta) hasNode(node uint64) bool {
	_, has := m.State().Node(node)
	return has
}

// Set sets a setting of the cluster.
func (m *Meta) Set(ctx context.Context, key, value string) error {
	_, err := m.propose(ctx, meta.CmdSet, key, value)
	return err
}

// Unset removes a setting of the cluster.
func (m *Meta) Unset(ctx context.Context, key string) error {
	_, err := m.propose(ctx, meta.CmdUnset, key)
	return err
}
