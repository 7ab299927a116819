package control

import (
	"bytes"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// MILLRACE BACKUP: a point-in-time copy of all data, returned in parts or written to the destination in the backup-to setting.
var millraceBackup = Command{
	Name: "backup", Syntax: "MILLRACE BACKUP [FAST | id | NOW]", Frequent: true,
	Summary: "Starts a consistent backup of all keys and users, and returns it in chunks.",
	Since:   "0.2.0", Group: "cluster", Complexity: "O(N) where N is the size of the data, over all chunks",
	Differences: "Without an ID, returns the ID of a new backup. With an ID, returns the next chunk, which is empty at the end. FAST disables " +
		"[throttling](../run/backup.md#throttling). A backup expires if it is not read for a minute. NOW makes the node write a backup to " +
		"`backup-to` and returns the file name; INFO persistence shows the result.",
	Arguments: []Argument{{Name: "what", Type: "oneof", Optional: true, Args: []Argument{{Name: "fast", Type: "pure-token", Token: "FAST"}, {Name: "id", Type: "string"}, {Name: "now", Type: "pure-token", Token: "NOW"}}}},
	Arity:     -2, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		if len(c.Args) > 3 {
			return commands.WrongSubcommandShape("MILLRACE", c.Args[1])
		}
		what, node := []byte(nil), c.Node
		if len(c.Args) == 3 {
			what = bytes.Clone(c.Args[2])
		}
		fast := commands.EqualFold(what, "fast")
		switch {
		case commands.EqualFold(what, "now"):
			name, err := node.BackupNow()
			if err == nil {
				c.Out = wire.AppendBulkString(c.Out, name)
			}
			return err
		case len(c.Args) == 2 || fast:
			c.Background(func() ([]byte, error) {
				id, err := node.BeginBackup(fast)
				return wire.AppendBulkString(nil, id), err
			})
		default:
			c.Background(func() ([]byte, error) {
				part, err := node.BackupPart(string(what))
				return wire.AppendBulk(nil, part), err
			})
		}
		return nil
	},
}
