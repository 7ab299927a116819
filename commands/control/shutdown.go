//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package control

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
)

var (
	errNoShutdown = errors.New("ERR No shutdown in progress.")
	errShutdown   = errors.New("ERR Errors trying to SHUTDOWN. Check logs.")
)

// SHUTDOWN [NOSAVE|SAVE] [NOW] [FORCE] [ABORT] stops the node gracefully, as on a signal: the node first answers all commands that it
// has received. The client that sent SHUTDOWN gets no reply, and its connection is closed.
// https://redis.io/docs/latest/commands/shutdown/
var shutdown = Command{
	Name: "shutdown", Syntax: "SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [ABORT]",
	Summary: "Synchronously save the dataset to disk and then shut down the server.",
	Since:   "1.0.0", Group: "server", Complexity: "O(N) when saving, where N is the total number of keys in all databases when saving data, otherwise O(1)",
	Arguments: []Argument{{Name: "nosave_save", Type: "oneof", Optional: true, Args: []Argument{{Name: "nosave", Type: "pure-token", Token: "NOSAVE"}, {Name: "save", Type: "pure-token", Token: "SAVE"}}}, {Name: "now", Type: "pure-token", Token: "NOW", Optional: true, Since: "7.0.0"}, {Name: "force", Type: "pure-token", Token: "FORCE", Optional: true, Since: "7.0.0"}, {Name: "abort", Type: "pure-token", Token: "ABORT", Optional: true, Since: "7.0.0"}},
	History:   [][2]string{{"7.0.0", "Added the `NOW`, `FORCE` and `ABORT` modifiers."}},
	Arity:     -1, Flags: Admin | NoScript | Loading | Stale | NoMulti | AllowBusy, Categories: CatAdmin | CatSlow | CatDangerous,

	Differences: "Takes a snapshot only with SAVE, because all data is in the log. A shutdown cannot be cancelled: ABORT returns an error.",
	Class:       Barrier,
	Serve: func(c *ServeCall) error {
		o, err := parseShutdown(c.Args[1:])
		switch {
		case err != nil:
			return err
		case o.abort:
			return errNoShutdown
		}
		node, fill := c.Node, c.Later()
		stop := func() {
			node.Shutdown()
			fill(nil) // closes the connection
		}
		if !o.save {
			stop()
			return nil
		}
		started := node.StartFinalSnapshot(func(err error) {
			if err != nil && !o.force {
				fill(commands.AppendError(nil, errShutdown))
				return
			}
			stop()
		})
		switch {
		case started:
		case o.force:
			stop()
		default: // another snapshot is in progress, and may not include the last write
			fill(commands.AppendError(nil, errShutdown))
		}
		return nil
	},
}

type shutdownOptions struct{ save, noSave, now, force, abort bool }

func parseShutdown(args [][]byte) (o shutdownOptions, err error) {
	for _, a := range args {
		switch {
		case commands.EqualFold(a, "save"):
			o.save = true
		case commands.EqualFold(a, "nosave"):
			o.noSave = true
		case commands.EqualFold(a, "now"):
			o.now = true
		case commands.EqualFold(a, "force"):
			o.force = true
		case commands.EqualFold(a, "abort"):
			o.abort = true
		default:
			return o, commands.ErrSyntax
		}
	}
	if o.save && o.noSave || o.abort && (o.save || o.noSave || o.now || o.force) {
		return o, commands.ErrSyntax
	}
	return o, nil
}
