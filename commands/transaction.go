//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"encoding/binary"
	"errors"

	"github.com/millrace-io/millrace/resp/wire"
)

var (
	errNestedMulti = errors.New("ERR MULTI calls can not be nested")
	errNoDiscard   = errors.New("ERR DISCARD without MULTI")

	// These errors are returned by the session, which queues the commands of a transaction.
	ErrWatchInMulti     = errors.New("ERR WATCH inside MULTI is not allowed")
	ErrExecWithoutMulti = errors.New("ERR EXEC without MULTI")
	ErrExecAbort        = errors.New("EXECABORT Transaction discarded because of previous errors.")
	ErrNotInMulti       = errors.New("ERR Command not allowed inside a transaction")
)

// transactionFlags are the flags of most transaction commands.
const transactionFlags = NoScript | Loading | Stale | Fast | AllowBusy

// MULTI: the following commands are queued until EXEC.
// https://redis.io/docs/latest/commands/multi/
var multi = Command{
	Name: "multi", Syntax: "MULTI",
	Summary: "Starts a transaction.",
	Since:   "1.2.0", Group: "transactions", Complexity: "O(1)",
	Arity: 1, Flags: transactionFlags, Categories: CatFast | CatTransaction,
	Class: Own, Traits: NotQueued | BeginsMulti,
	Serve: func(c *ServeCall) error {
		if !c.Session.Multi() {
			return errNestedMulti
		}
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}

// EXEC: runs the queued commands as one log entry, so their changes are atomic across a crash.
// https://redis.io/docs/latest/commands/exec/
var exec = Command{
	Name: "exec", Syntax: "EXEC",
	Summary: "Executes all commands in a transaction.",
	Since:   "1.2.0", Group: "transactions", Complexity: "Depends on commands in the transaction",
	// If a transaction contains a SUBSCRIBE with several channels, the EXEC reply holds the first confirmation, and the others follow
	// the reply. Redis puts all of them in the reply, which then has more elements than its header declares.
	Arity: 1, Flags: NoScript | Loading | Stale | SkipSlowlog, Categories: CatSlow | CatTransaction,
	Class: Transact, Traits: NotQueued,
}

// DISCARD: drops the queued commands and the watches.
// https://redis.io/docs/latest/commands/discard/
var discard = Command{
	Name: "discard", Syntax: "DISCARD",
	Summary: "Discards a transaction.",
	Since:   "2.0.0", Group: "transactions", Complexity: "O(N), when N is the number of queued commands",
	Arity: 1, Flags: transactionFlags, Categories: CatFast | CatTransaction,
	Class: Own, Traits: NotQueued,
	Serve: func(c *ServeCall) error {
		if !c.Session.Discard() {
			return errNoDiscard
		}
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}

// WATCH key [key ...]: the next EXEC runs only if these keys are unchanged. Instead of a client reply, Run appends the key versions
// for the session: a zero byte, followed by 12 bytes (index and ordinal) per key.
// https://redis.io/docs/latest/commands/watch/
var watch = Command{
	Name: "watch", Syntax: "WATCH key [key ...]",
	Summary: "Monitors changes to keys to determine the execution of a transaction.",
	Since:   "2.2.0", Group: "transactions", Complexity: "O(1) for every key.",
	// EXEC also runs if one SWAPDB swaps a watched key out and another swaps it back in.
	Differences: "If a missing watched key is created and deleted again, EXEC succeeds. Redis aborts the transaction.",
	Arguments:   []Argument{ManyKeysArgument},
	Arity:       -2, Flags: transactionFlags, Categories: CatFast | CatTransaction,
	Keys:  []KeySpec{{Flags: []string{"RO"}, Begin: 1, Last: -1, Step: 1}},
	Class: Read, Traits: NotQueued | Watches,
	Run: func(c *Call) error {
		c.Out = append(c.Out, 0)
		for _, name := range c.Args[1:] {
			k, err := c.KeyToChange(c.DB, name)
			if err != nil {
				return err
			}
			var v [12]byte
			if k != nil {
				version := k.Version()
				binary.LittleEndian.PutUint64(v[:], version.Index)
				binary.LittleEndian.PutUint32(v[8:], version.Ordinal)
			}
			c.Out = append(c.Out, v[:]...)
		}
		return nil
	},
}

// UNWATCH: forgets all watched keys.
// https://redis.io/docs/latest/commands/unwatch/
var unwatch = Command{
	Name: "unwatch", Syntax: "UNWATCH",
	Summary: "Forgets about watched keys of a transaction.",
	Since:   "2.2.0", Group: "transactions", Complexity: "O(1)",
	Arity: 1, Flags: transactionFlags, Categories: CatFast | CatTransaction,
	Class: Own, Traits: Stateless,
	Serve: func(c *ServeCall) error {
		c.Session.Unwatch()
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}
