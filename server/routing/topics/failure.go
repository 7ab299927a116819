package topics

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

// failure is a result other than a successful reply.
type failure struct {
	outcome replication.Outcome
	reply   []byte
}

var (
	// errMoved means that the shards of a pinned part are no longer in one partition.
	errMoved = failureOf(commands.ErrTopicUnknown)
	errDown  = &failure{replication.NotRun, replication.ReplyDown()}
	// errGone closes the connection, because the client has left or the node stops.
	errGone = &failure{outcome: replication.Dropped}
)

func failureOf(err error) *failure {
	if f, ok := err.(*failure); ok {
		return f
	}
	return &failure{replication.NotRun, commands.AppendError(nil, err)}
}

func (f *failure) Error() string { return strings.TrimSpace(strings.TrimPrefix(string(f.reply), "-")) }

func (f *failure) is(err error) bool { return f.Error() == err.Error() }

// hasCode reports whether f is an error with one of the codes. f may be nil.
func (f *failure) hasCode(codes ...string) bool {
	return f != nil && slices.ContainsFunc(codes, func(code string) bool { return bytes.HasPrefix(f.reply, []byte("-"+code+" ")) })
}

func uncertain(what string, cause error) error {
	if cause == errGone {
		return cause
	}
	return &failure{replication.Uncertain, wire.AppendError(nil, fmt.Sprintf("UNCERTAIN %s (%v)", what, cause))}
}
