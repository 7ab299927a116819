package control

import (
	"crypto/rand"
	"encoding/hex"
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// ACL manages users and their permissions.
// https://redis.io/docs/latest/commands/acl/
var aclContainer = Command{
	Name: "acl", Syntax: "ACL",
	Summary: "A container for Access List Control commands.",
	Since:   "6.0.0", Group: "server", Complexity: "Depends on subcommand.",
	Arity: -2, Categories: CatSlow,

	Sub: []*Command{
		&aclCat, &aclDelUser, &aclDryRun, &aclGenPass, &aclGetUser,
		commands.HelpCommand("acl", "server", "6.0.0", 0,
			"CAT [<category>]", "    List all commands that belong to <category>, or all command categories", "    when no category is specified.",
			"DELUSER <username> [<username> ...]", "    Delete a list of users.",
			"DRYRUN <username> <command> [<arg> ...]", "    Return whether the user can execute the given command without executing the command.",
			"GENPASS [<bits>]", "    Generate a secure password of <bits> bits (default: 256).",
			"GETUSER <username>", "    Get the user's details.",
			"LIST", "    Show users details in config file format.",
			"LOAD", "    Reload users from the ACL file.",
			"LOG [<count> | RESET]", "    Show the ACL log entries.",
			"SAVE", "    Save the current config to the ACL file.",
			"SETUSER <username> <attribute> [<attribute> ...]", "    Create or modify a user with the specified attributes.",
			"USERS", "    List all the registered usernames.",
			"WHOAMI", "    Return the current connection username.",
		),
		&aclList, &aclLoad, &aclLog, &aclSave, &aclSetUser, &aclUsers, &aclWhoAmI,
	},
}

// ACL WHOAMI.
var aclWhoAmI = Command{
	Name: "whoami", Syntax: "ACL WHOAMI",
	Summary: "Return the name of the user associated to the current connection.",
	Since:   "6.0.0", Group: "server", Complexity: "O(1)",
	Arity: 2, Flags: NoScript | Loading | Stale, Categories: CatSlow,

	Class: Own, Traits: Stateless,
	Serve: func(c *ServeCall) error {
		c.Out = wire.AppendBulkString(c.Out, c.Session.User().String())
		return nil
	},
}

// ACL USERS.
var aclUsers = Command{
	Name: "users", Syntax: "ACL USERS", Frequent: true,
	Summary: "List the username of all the configured ACL rules.",
	Since:   "6.0.0", Group: "server", Complexity: "O(N). Where N is the number of configured users.",
	Arity: 2, Flags: Admin | NoScript | Loading | Stale, Categories: CatAdmin | CatSlow | CatDangerous,

	Class: Barrier, Traits: Stateless,
	Serve: func(c *ServeCall) error {
		users := c.Node.Users().All()
		c.Out = wire.AppendArray(c.Out, len(users))
		for _, u := range users {
			c.Out = wire.AppendBulkString(c.Out, u.String())
		}
		return nil
	},
}

// ACL LIST.
var aclList = Command{
	Name: "list", Syntax: "ACL LIST", Frequent: true,
	Summary: "List the current ACL rules in ACL config file format.",
	Since:   "6.0.0", Group: "server", Complexity: "O(N). Where N is the number of configured users.",
	Arity: 2, Flags: Admin | NoScript | Loading | Stale, Categories: CatAdmin | CatSlow | CatDangerous,

	Class: Barrier, Traits: Stateless,
	Serve: func(c *ServeCall) error {
		users := c.Node.Users().All()
		c.Out = wire.AppendArray(c.Out, len(users))
		for _, u := range users {
			c.Out = wire.AppendBulkString(c.Out, u.Line())
		}
		return nil
	},
}

// ACL CAT [category]: the categories, or the commands of one.
var aclCat = Command{
	Name: "cat", Syntax: "ACL CAT [categoryname]",
	Summary: "List the ACL categories or the commands inside a category.",
	Since:   "6.0.0", Group: "server", Complexity: "O(1) since the categories and commands are a fixed set.",
	Arguments: []Argument{{Name: "categoryname", Type: "string", Optional: true}},
	Arity:     -2, Flags: NoScript | Loading | Stale, Categories: CatSlow,

	Class: Own,
	Serve: func(c *ServeCall) error {
		var names []string
		switch len(c.Args) {
		case 2:
			names = (^commands.Categories(0)).Names()
		case 3:
			category := commands.CategoryNamed(c.Args[2])
			if category == 0 {
				return errors.New("ERR Unknown category '" + commands.Quoted(c.Args[2]) + "'")
			}
			names = c.Table.InCategory(category)
		default:
			return commands.WrongSubcommandShape("ACL", c.Args[1])
		}
		c.Out = wire.AppendArray(c.Out, len(names))
		for _, name := range names {
			c.Out = wire.AppendBulkString(c.Out, name)
		}
		return nil
	},
}

const maxPasswordBits = 4096

var errPasswordBits = errors.New("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096")

// ACL GENPASS [bits]: a password of hex digits.
var aclGenPass = Command{
	Name: "genpass", Syntax: "ACL GENPASS [bits]",
	Summary: "Generate a pseudorandom secure password to use for ACL users.",
	Since:   "6.0.0", Group: "server", Complexity: "O(1)",
	Arguments: []Argument{{Name: "bits", Type: "integer", Optional: true}},
	Arity:     -2, Flags: NoScript | Loading | Stale, Categories: CatSlow,

	Class: Own,
	Serve: func(c *ServeCall) error {
		bits := int64(256)
		switch {
		case len(c.Args) > 3:
			return commands.WrongSubcommandShape("ACL", c.Args[1])
		case len(c.Args) == 3:
			n, err := commands.ParseInteger(c.Args[2])
			if err != nil {
				return err
			}
			if n <= 0 || n > maxPasswordBits {
				return errPasswordBits
			}
			bits = n
		}
		var random [maxPasswordBits / 8]byte
		rand.Read(random[:]) // documented never to fail
		c.Out = wire.AppendBulkString(c.Out, hex.EncodeToString(random[:])[:(bits+3)/4])
		return nil
	},
}
