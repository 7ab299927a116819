package control

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/acl"
	"github.com/millrace-io/millrace/resp/wire"
)

// ACL GETUSER username: null for a user that does not exist.
var aclGetUser = Command{
	Name: "getuser", Syntax: "ACL GETUSER username", Frequent: true,
	Summary: "Get the rules for a specific ACL user.",
	Since:   "6.0.0", Group: "server", Complexity: "O(N). Where N is the number of password, command and pattern rules that the user has.",
	Arguments: []Argument{{Name: "username", Type: "string"}},
	History:   [][2]string{{"6.2.0", "Added Pub/Sub channel patterns."}, {"7.0.0", "Added selectors and changed the format of key and channel patterns from a list to their rule representation."}},
	Arity:     3, Flags: Admin | NoScript | Loading | Stale, Categories: CatAdmin | CatSlow | CatDangerous,

	Class: Barrier, Traits: Stateless,
	Serve: func(c *ServeCall) error {
		user := c.Node.Users().Named(string(c.Args[2]))
		if user == nil {
			c.Out = wire.AppendNull(c.Out, c.Session.Proto())
			return nil
		}
		c.Out = appendUser(c.Out, c.Session.Proto(), user.Rights())
		return nil
	},
}

func appendUser(out []byte, p wire.Proto, u *acl.User) []byte {
	out = wire.AppendMap(out, p, 6)
	flags := u.Flags()
	out = wire.AppendSet(wire.AppendBulkString(out, "flags"), p, len(flags))
	for _, f := range flags {
		out = wire.AppendBulkString(out, f)
	}
	out = wire.AppendArray(wire.AppendBulkString(out, "passwords"), len(u.Passwords()))
	for _, hash := range u.Passwords() {
		out = wire.AppendBulkString(out, hash)
	}
	selectors := u.Selectors()
	out = appendSelector(out, selectors[0])
	out = wire.AppendArray(wire.AppendBulkString(out, "selectors"), len(selectors)-1)
	for _, s := range selectors[1:] {
		out = appendSelector(wire.AppendMap(out, p, 3), s)
	}
	return out
}

// appendSelector appends the three pairs that describe the permissions of a selector.
func appendSelector(out []byte, d acl.Description) []byte {
	for _, pair := range [][2]string{{"commands", d.Commands}, {"keys", d.Keys}, {"channels", d.Channels}} {
		out = wire.AppendBulkString(wire.AppendBulkString(out, pair[0]), pair[1])
	}
	return out
}

// ACL DRYRUN username command [arg ...]: OK, or why the user may not run the command.
var aclDryRun = Command{
	Name: "dryrun", Syntax: "ACL DRYRUN username command [arg [arg ...]]", Frequent: true,
	Summary: "Returns whether the user can execute the given command without executing the command.",
	Since:   "7.0.0", Group: "server", Complexity: "O(1).",
	Arguments: []Argument{{Name: "username", Type: "string"}, {Name: "command", Type: "string"}, {Name: "arg", Type: "string", Optional: true, Multiple: true}},
	Arity:     -4, Flags: Admin | NoScript | Loading | Stale, Categories: CatAdmin | CatSlow | CatDangerous,

	Class: Barrier,
	Secrets: func(args [][]byte, node commands.Node) (secret []int) {
		if c := node.Users().Table().Named(args[3:]); c != nil {
			for _, i := range c.SecretsOf(args[3:], node) {
				secret = append(secret, i+3)
			}
		}
		return secret
	},
	Serve: func(c *ServeCall) error {
		user, args := c.Node.Users().Named(string(c.Args[2])), c.Args[3:]
		if user == nil {
			return errors.New("ERR User '" + commands.Quoted(c.Args[2]) + "' not found")
		}
		cmd, err := c.Table.Find(args)
		if cmd == nil && c.Table.Named(args) == nil {
			return errors.New("ERR Command '" + commands.Quoted(c.Args[3]) + "' not found")
		}
		if err != nil {
			return err
		}
		if denial := user.Refuses(cmd, args, &commands.Keys{}, c.Node, c.Session.DB()); denial != nil {
			c.Out = wire.AppendBulkString(c.Out, denial.Explain())
			return nil
		}
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}
