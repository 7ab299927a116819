package redisimport

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// sourceRead is the result of reading from a master.
type sourceRead struct {
	replies []any
	time    int64 // the master's time in Unix ms; used only if it lacks PEXPIRETIME
	exact   bool  // the replies and the offset were read atomically
}

// read runs reads on the master, and then replays the master's commands up to its offset at the time of the reads.
func (s *shard) read(ctx context.Context, database int, reads []call, atomically bool) (r sourceRead, err error) {
	state := []call{{"INFO", "replication"}}
	if !s.hasExpireTime {
		state = append(state, call{"TIME"})
	}
	var stateReplies []any
	if atomically {
		// INFO comes first: a read can expire a key, and Redis counts that deletion only after the transaction.
		replies, err := s.source.batch(ctx, database, slices.Concat([]call{{"MULTI"}}, state, reads, []call{{"EXEC"}}))
		if err != nil {
			return r, err
		}
		if results, is := replies[len(replies)-1].([]any); is {
			r.exact, stateReplies, r.replies = true, results[:len(state)], results[len(state):]
		}
	}
	if !r.exact { // also the fallback if the user may not run MULTI, or the Redis is out of memory
		replies, err := s.source.batch(ctx, database, slices.Concat(reads, state))
		if err != nil {
			return r, err
		}
		r.replies, stateReplies = replies[:len(reads)], replies[len(reads):]
	}
	if err := checkReplies(r.replies); err != nil {
		return r, err
	}
	r.time, err = millisecondsOf(redisconn.Value(stateReplies[len(state)-1]))
	if err != nil {
		r.time = time.Now().UnixMilli()
	}
	replication, err := infoOf(redisconn.Value(stateReplies[0]))
	if err != nil {
		return r, err
	}
	return r, s.replayTo(ctx, replication)
}

// readBoth is like read, and also reads the node at the master's offset. While the master is quiet, it reads both concurrently. If
// anything had to be replayed after all, the node's replies are outdated, and it reads the node again.
func (s *shard) readBoth(ctx context.Context, database int, onSource, onNode []call, atomically bool) (source sourceRead, node []any, err error) {
	concurrent, position := s.quiet, s.reader.complete
	if concurrent {
		node, err = s.node.startBatch(database, onNode)
		if err != nil {
			return source, nil, err
		}
	}
	source, err = s.read(ctx, database, onSource, atomically)
	if err != nil {
		return source, nil, err
	}
	s.quiet = s.reader.complete == position
	if concurrent && s.quiet {
		return source, node, s.node.wait()
	}
	node, err = s.node.batch(database, onNode)
	return source, node, err
}

// checkReplies returns an error for an error reply that a retry would not fix.
func checkReplies(replies []any) error {
	for _, reply := range replies {
		switch {
		case hasCode(reply, errcode.Moved, errcode.Ask):
			return fmt.Errorf("%w because a slot moved to another master", errRestart)
		case hasCode(reply, errcode.NoPerm, errcode.UnknownCommand):
			return fmt.Errorf("read keys for verification: %w", reply.(error))
		}
	}
	return nil
}

// deadlineRead returns the call that reads the deadline of a key on the master.
func (s *shard) deadlineRead(name string) call {
	if s.hasExpireTime {
		return call{"PEXPIRETIME", name}
	}
	return call{"PTTL", name}
}

// deadlineOf converts the reply of deadlineRead to Unix ms, or to 0 for a key without a deadline.
func (s *shard) deadlineOf(reply any, now int64) (deadline int64, exists bool) {
	n, is := reply.(int64)
	switch {
	case !is || n < 0:
		return 0, n == -1
	case s.hasExpireTime:
		return n, true
	}
	return now + min(n, 1<<63-1-now), true
}

// sameDeadline compares two deadlines, allowing for the time that passes between PTTL and TIME.
func (s *shard) sameDeadline(a, b int64) bool {
	const tolerance = 1000 // ms
	return a == b || !s.hasExpireTime && a != 0 && b != 0 && max(a, b)-min(a, b) <= tolerance
}

// replicationOffset returns the offset in the replication section.
func (i info) replicationOffset() (int64, error) {
	offset, err := strconv.ParseInt(i["master_repl_offset"], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("read the replication offset of the source: %w", err)
	}
	return offset, nil
}
