package control

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/resp/wire"
)

// errSaving rejects a snapshot while another one is in progress.
var errSaving = errors.New("ERR Background save already in progress")

const savesNothing = "Takes a snapshot. Durability does not require snapshots: acknowledged writes are in the log."

// SAVE takes a snapshot and replies when it is durable. The node serves other clients
// meanwhile.
// https://redis.io/docs/latest/commands/save/
var save = Command{
	Name: "save", Syntax: "SAVE",
	Summary: "Synchronously save the dataset to disk.",
	Since:   "1.0.0", Group: "server", Complexity: "O(N) where N is the total number of keys in all databases",
	Arity: 1, Flags: Admin | NoScript | NoAsyncLoading | NoMulti, Categories: CatAdmin | CatSlow | CatDangerous,

	Differences: savesNothing,
	Class:       Barrier,
	Serve: func(c *ServeCall) error {
		fill := c.Later()
		started := c.Node.StartSnapshot(func(err error) {
			if err != nil {
				fill(commands.AppendError(nil, errors.New("ERR "+err.Error())))
				return
			}
			fill(wire.AppendSimple(nil, "OK"))
		})
		if !started {
			fill(commands.AppendError(nil, errSaving))
		}
		return nil
	},
}

// BGSAVE [SCHEDULE] begins a snapshot.
// https://redis.io/docs/latest/commands/bgsave/
var bgSave = Command{
	Name: "bgsave", Syntax: "BGSAVE [SCHEDULE]",
	Summary: "Asynchronously save the dataset to disk.",
	Since:   "1.0.0", Group: "server", Complexity: "O(1)",
	Arguments: []Argument{{Name: "schedule", Type: "pure-token", Token: "SCHEDULE", Optional: true, Since: "3.2.2"}},
	History:   [][2]string{{"3.2.2", "Added the `SCHEDULE` option."}},
	Arity:     -1, Flags: Admin | NoScript | NoAsyncLoading, Categories: CatAdmin | CatSlow | CatDangerous,

	// SCHEDULE makes no difference.
	Differences: savesNothing,
	Class:       Barrier,
	Serve: func(c *ServeCall) error {
		if len(c.Args) > 2 || len(c.Args) == 2 && !commands.EqualFold(c.Args[1], "schedule") {
			return commands.ErrSyntax
		}
		if !c.Node.StartSnapshot(nil) {
			return errSaving
		}
		c.Out = wire.AppendSimple(c.Out, "Background saving "+snapshotBegun(c))
		return nil
	},
}

// snapshotBegun returns the word that Redis uses for an accepted background task. In a transaction, Redis only schedules the task to
// start after EXEC.
func snapshotBegun(c *ServeCall) string {
	if c.InExec {
		return "scheduled"
	}
	return "started"
}

var errRewriting = errors.New("ERR Background append only file rewriting already in progress")

// BGREWRITEAOF also starts a snapshot. The part of the log that no snapshot needs is removed afterwards.
// https://redis.io/docs/latest/commands/bgrewriteaof/
var bgRewriteAOF = Command{
	Name: "bgrewriteaof", Syntax: "BGREWRITEAOF",
	Summary: "Asynchronously rewrite the append-only file.",
	Since:   "1.0.0", Group: "server", Complexity: "O(1)",
	Arity: 1, Flags: Admin | NoScript | NoAsyncLoading, Categories: CatAdmin | CatSlow | CatDangerous,

	Differences: savesNothing,
	Class:       Barrier,
	Serve: func(c *ServeCall) error {
		if !c.Node.StartSnapshot(nil) {
			return errRewriting
		}
		c.Out = wire.AppendSimple(c.Out, "Background append only file rewriting "+snapshotBegun(c))
		return nil
	},
}

// LASTSAVE: the time of the last snapshot, in Unix seconds.
// https://redis.io/docs/latest/commands/lastsave/
var lastSave = Command{
	Name: "lastsave", Syntax: "LASTSAVE", Frequent: true,
	Summary: "Get the UNIX time stamp of the last successful save to disk.",
	Since:   "1.0.0", Group: "server", Complexity: "O(1)",
	Arity: 1, Flags: Loading | Stale | Fast, Categories: CatAdmin | CatFast | CatDangerous,
	Tips: []string{"nondeterministic_output"},

	// Before the first snapshot, LASTSAVE returns the time at which the node started.
	Class: Barrier, Traits: Stateless,
	Serve: func(c *ServeCall) error {
		c.Out = wire.AppendInt(c.Out, c.Node.Stats(stats.OfSnapshots).Snapshots.Last.Unix())
		return nil
	},
}
