package topics

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

// failure is a result other than a successful reply.
type failure struct {
	outcome replication.Outcome
	reply   []byte
	cause   cause
}

// cause classifies the failures on which the router acts.
type cause uint8

const (
	other       cause = iota
	unavailable       // the partition has no quorum, is overloaded, or is out of this node's reach
	readOnly          // the node is a standby, or has a full disk
	noGroup
	busyGroup
	shardFull
	shardMissing
	topicCreated
)

// The causes, by the code or the beginning of a reply. Partitions answer in RESP, also across nodes, so
// newFailure is the one place that reads an error.
var (
	causeOfCode = map[errcode.Code]cause{
		errcode.ClusterDown: unavailable,
		errcode.ReadOnly:    readOnly,
		errcode.Misconf:     readOnly,
		errcode.NoGroup:     noGroup,
		errcode.BusyGroup:   busyGroup,
		errcode.Full:        shardFull,
	}
	unresolvedCauses = []struct {
		prefix string
		cause  cause
	}{
		{"-" + commands.ErrShardMissing.Error(), shardMissing},
		{"-" + commands.ErrTopicCreated.Error(), topicCreated},
	}
)

var (
	// errMoved means that the shards of a pinned part are no longer those of one partition.
	errMoved = failureOf(commands.ErrTopicUnknown)
	// errStopped rejects a call after the router has stopped.
	errStopped = newFailure(replication.NotRun, replication.ReplyInterrupted())
	// errGone closes the connection, because the client has left or the node stops.
	errGone = &failure{outcome: replication.Dropped}
)

func newFailure(o replication.Outcome, reply []byte) *failure {
	f := &failure{outcome: o, reply: bytes.Clone(reply), cause: causeOfCode[errcode.OfReply(reply)]}
	for _, c := range unresolvedCauses {
		if bytes.HasPrefix(reply, []byte(c.prefix)) {
			f.cause = c.cause
		}
	}
	return f
}

func failureOf(err error) *failure {
	if f, ok := err.(*failure); ok {
		return f
	}
	return newFailure(replication.NotRun, commands.AppendError(nil, err))
}

func (f *failure) Error() string { return strings.TrimSpace(strings.TrimPrefix(string(f.reply), "-")) }

// causeOf accepts nil, and a nil *failure.
func causeOf(err error) cause {
	if f, _ := err.(*failure); f != nil {
		return f.cause
	}
	return other
}

func uncertain(what string, why error) error {
	if why == errGone {
		return why
	}
	return newFailure(replication.Uncertain, wire.AppendError(nil, fmt.Sprintf("UNCERTAIN %s (%v)", what, why)))
}
