package commands

import (
	"bytes"
	"errors"
	"log/slog"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// The commands with which package broadcast runs a destructive command in all partitions, or in none.
// Clients cannot send them. All but the first are idempotent.
//
//	broadcast.begin floor command ...     prepares the command under a new number above floor, and returns that number
//	broadcast.prepare number command ...  stores the command, unless it would fail or the number is outdated
//	broadcast.commit number               runs the prepared command, and returns its reply
//	broadcast.abort number                discards it, and returns the highest committed number
const (
	BroadcastBegin   = "broadcast.begin"
	BroadcastPrepare = "broadcast.prepare"
	BroadcastCommit  = "broadcast.commit"
	BroadcastAbort   = "broadcast.abort"
)

var (
	// ErrBroadcastPending rejects a write that the prepared command might undo, and a conflicting operation.
	ErrBroadcastPending = errors.New("TRYAGAIN another command is changing all partitions: retry")
	// ErrBroadcastAborted is the reply of BroadcastCommit for a command that will never run.
	ErrBroadcastAborted = errors.New("TRYAGAIN the command was interrupted, and has changed no partition: retry")
	// ErrBroadcastDone is the reply of BroadcastCommit if the command has already run, or the partition has no slots.
	ErrBroadcastDone = errors.New("ERR the command is already committed")
)

func broadcastCommands() []*Command {
	return []*Command{
		{Name: BroadcastBegin, passesFence: true, Run: runBroadcastBegin},
		{Name: BroadcastPrepare, passesFence: true, Run: runBroadcastPrepare},
		{Name: BroadcastCommit, passesFence: true, Run: runBroadcastCommit},
		{Name: BroadcastAbort, passesFence: true, Run: runBroadcastAbort},
	}
}

// BroadcastArgs returns the arguments of one of these commands.
func BroadcastArgs(name string, number uint64, command ...[]byte) [][]byte {
	return append(numericCommand(name, number), command...)
}

// PreparedBy returns the client's command within a logged command that prepares one, or nil.
func PreparedBy(args [][]byte) [][]byte {
	if len(args) > 2 && (string(args[0]) == BroadcastBegin || string(args[0]) == BroadcastPrepare) {
		return args[2:]
	}
	return nil
}

func broadcastNumber(c *Call) uint64 {
	n, _ := strconv.ParseUint(string(c.Args[1]), 10, 64) // the server has generated it
	return n
}

// runBroadcastBegin replaces any prepared command, which aborts it: only this partition can commit first.
func runBroadcastBegin(c *Call) error {
	return prepareBroadcast(c, max(broadcastNumber(c), c.State.Broadcast().Value().Number)+1)
}

func runBroadcastPrepare(c *Call) error {
	n, b := broadcastNumber(c), c.State.Broadcast().Value()
	switch {
	case b.Prepared() && b.Number != n:
		return ErrBroadcastPending
	case !b.Prepared() && b.Number >= n:
		return ErrBroadcastAborted
	}
	return prepareBroadcast(c, n)
}

func prepareBroadcast(c *Call, n uint64) error {
	args := c.Args[2:]
	cmd, err := c.scripts.table.Find(args)
	if err == nil && cmd.Spread.check != nil {
		err = cmd.Spread.check(c, args)
	}
	if err != nil {
		return err
	}
	committed := c.State.Broadcast().Value().Committed
	c.State.SetBroadcast(keyspace.Broadcast{Number: n, Committed: committed, Args: args, DB: c.DBIndex, Fence: cmd.Spread.Fences()})
	c.Out = wire.AppendInt(c.Out, int64(n))
	return nil
}

func runBroadcastCommit(c *Call) error {
	n, b := broadcastNumber(c), c.State.Broadcast().Value()
	switch {
	case b.Prepared() && b.Number == n:
	case b.Committed == n:
		return ErrBroadcastDone
	default:
		return ErrBroadcastAborted
	}
	cmd, err := c.scripts.table.Find(b.Args)
	if err != nil {
		return err
	}
	c.State.SetBroadcast(keyspace.Broadcast{Number: n, Committed: n})
	if c.slots.Len() == 0 { // its libraries may be outdated, so its reply would be wrong
		return ErrBroadcastDone
	}
	step := c.Request
	defer func() { c.Request = step }()
	c.Command, c.Args, c.DBIndex = cmd, b.Args, b.DB
	c.DB, c.fenced = c.State.DB(b.DB), false
	return runGuarded(c)
}

func runBroadcastAbort(c *Call) error {
	n, b := broadcastNumber(c), c.State.Broadcast().Value()
	if b.Prepared() && b.Number == n || !b.Prepared() && b.Number < n {
		c.State.SetBroadcast(keyspace.Broadcast{Number: n, Committed: b.Committed})
	}
	c.Out = wire.AppendInt(c.Out, int64(b.Committed))
	return nil
}

func (m *Machine) fenced() bool {
	b := m.state.Broadcast()
	return b != nil && b.Fence
}

// checkFence rejects a write in a partition that has prepared a command which would undo it. A
// blocked command may continue, because it began before that command.
func checkFence(c *Call) error {
	if c.Command.Class == Read || c.Command.passesFence || c.Woken {
		return nil
	}
	return ErrBroadcastPending
}

// IsReply reports whether a reply is that of an error value.
func IsReply(reply []byte, err error) bool { return bytes.Equal(reply, AppendError(nil, err)) }

// CompleteBroadcast runs the command that a state has prepared, if committed is its number. It is for
// states that no node will open together with partition 0.
func CompleteBroadcast(t *Table, state *keyspace.State, committed uint64) {
	m := NewMachine(t, state.Databases(), slog.New(slog.DiscardHandler))
	m.Adopt(state)
	m.AtLevel(feature.AtomicBroadcasts)
	m.Apply(Request{Command: t.Routed(BroadcastCommit), Args: BroadcastArgs(BroadcastCommit, committed), Proto: wire.RESP2}, 0, nil)
}
