package control

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// MILLRACE PROMOTE [FORCE | NEWARCHIVE]: promotes a standby cluster to primary.
var millracePromote = Command{
	Name: "promote", Syntax: "MILLRACE PROMOTE [FORCE | NEWARCHIVE]",
	Summary: "Promotes a standby cluster to primary.",
	Since:   "0.3.0", Group: "cluster", Complexity: "Depends on the standby's lag and on backup-log-within.",
	Differences: "Returns once the cluster accepts writes, and reports which of the old primary's writes it has. " +
		"[Failover](../run/backup.md#failover) explains FORCE and NEWARCHIVE.",
	Arguments: []Argument{{Name: "how", Type: "oneof", Optional: true, Args: []Argument{
		{Name: "force", Type: "pure-token", Token: "FORCE"}, {Name: "newarchive", Type: "pure-token", Token: "NEWARCHIVE"},
	}}},
	Arity: -2, Flags: Admin | NoScript | NoMulti, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		var how commands.Promotion
		if len(c.Args) == 3 {
			how = commands.Promotion{Force: commands.EqualFold(c.Args[2], "force"), NewArchive: commands.EqualFold(c.Args[2], "newarchive")}
		}
		if len(c.Args) > 2 && how == (commands.Promotion{}) {
			return commands.ErrSyntax
		}
		node := c.Node
		c.Background(func() ([]byte, error) {
			text, err := node.Promote(how)
			return wire.AppendBulkString(nil, text), withERR(err)
		})
		return nil
	},
}

// MILLRACE DEMOTE: turns the primary cluster into a standby.
var millraceDemote = Command{
	Name: "demote", Syntax: "MILLRACE DEMOTE",
	Summary: "Demotes the primary to a standby: it stops accepting writes, flushes its archive, and then follows that archive.",
	Since:   "0.3.0", Group: "cluster", Complexity: "Depends on the archive's lag.",
	Differences: "Returns OK once all writes are in [the archive](../run/backup.md#archiving-the-log). MILLRACE PROMOTE, here or on a " +
		"standby, resumes writes.",
	Arity: 2, Flags: Admin | NoScript | NoMulti, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		node := c.Node
		c.Background(func() ([]byte, error) { return wire.AppendSimple(nil, "OK"), withERR(node.Demote()) })
		return nil
	},
}

// withERR prefixes an error with the code ERR, even if its message seems to start with a code.
func withERR(err error) error {
	if err == nil {
		return nil
	}
	return errors.New("ERR " + err.Error())
}
