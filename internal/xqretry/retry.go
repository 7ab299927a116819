package xqretry

import (
	"cmp"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// batch is the most steps in a page, in an XQ.RETRY, and in a pipeline of redrives.
const batch = 1000

// Failures are the steps of a workflow that a retry can revive, oldest first.
type Failures struct {
	Stream, Group   string
	DeadLetterQueue string // the group's, or else the default one
	Parked, Dead    []xqreply.Step
}

// Find lists the failures of a workflow, and changes nothing. read runs a command.
func Find(read func(args ...any) *redis.Cmd, stream, id string) (Failures, error) {
	w, err := xqreply.WorkflowOf(read("XQ.WORKFLOW", "INFO", stream, id))
	if err != nil {
		return Failures{}, err
	}

	steps, err := failedSteps(read, stream, id)
	if err != nil {
		return Failures{}, err
	}
	slices.SortStableFunc(steps, func(a, b xqreply.Step) int { return compareIDs(a.ID, b.ID) })

	f := Failures{Stream: stream, Group: w.Group}
	f.DeadLetterQueue = cmp.Or(w.DeadLetterQueue, queueopts.DeadLetterName(stream))
	for _, s := range steps {
		switch {
		case s.State == xqreply.JobParked:
			f.Parked = append(f.Parked, s)
		case s.DeadID != "":
			f.Dead = append(f.Dead, s)
		}
	}
	return f, nil
}

func failedSteps(read func(args ...any) *redis.Cmd, stream, id string) (all []xqreply.Step, _ error) {
	for cursor := "0"; cursor != ""; {
		reply := read("XQ.WORKFLOW", "STEPS", stream, id, "FAILED", "COUNT", batch, "CURSOR", cursor)
		page, next, err := xqreply.StepsOf(reply)
		if err != nil {
			return nil, err
		}

		all = append(all, page...)
		cursor = next
	}
	return all, nil
}

// compareIDs orders the entry IDs of replies, whose numbers have no leading zeros.
func compareIDs(a, b string) int {
	aTime, _, _ := strings.Cut(a, "-")
	bTime, _, _ := strings.Cut(b, "-")
	return cmp.Or(
		cmp.Compare(len(aTime), len(bTime)), cmp.Compare(aTime, bTime),
		cmp.Compare(len(a), len(b)), cmp.Compare(a, b),
	)
}

// Retry returns how many steps it has revived, also with an error. A dead step whose dead letter is
// gone does not count. send runs commands in order, preferably pipelined, and returns each reply.
func (f Failures) Retry(send func(commands [][]any) []*redis.Cmd) (revived int, err error) {
	for steps := range slices.Chunk(f.Parked, batch) {
		n, err := f.retryParked(send, steps)
		revived += n
		if err != nil {
			return revived, err
		}
	}

	for steps := range slices.Chunk(f.Dead, batch) {
		n, err := f.redrive(send, steps)
		revived += n
		if err != nil {
			return revived, redisconn.ExplainDeadLetterKey(err, f.Stream, f.DeadLetterQueue, "write")
		}
	}
	return revived, nil
}

func (f Failures) retryParked(send func([][]any) []*redis.Cmd, steps []xqreply.Step) (revived int, _ error) {
	command := []any{"XQ.RETRY", f.Stream, f.Group}
	for _, s := range steps {
		command = append(command, s.ID)
	}

	outcomes, err := send([][]any{command})[0].BoolSlice()
	for _, isRevived := range outcomes {
		if isRevived {
			revived++
		}
	}
	return revived, err
}

func (f Failures) redrive(send func([][]any) []*redis.Cmd, steps []xqreply.Step) (revived int, first error) {
	commands := make([][]any, len(steps))
	for i, s := range steps {
		commands[i] = []any{"XQ.REDRIVE", f.DeadLetterQueue, f.Stream, f.Group, s.DeadID, s.DeadID}
	}

	for _, reply := range send(commands) {
		moved, _, err := xqreply.RedriveOf(reply)
		revived += int(moved)
		first = cmp.Or(first, err)
	}
	return revived, first
}
