//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package control

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

var errNoACLFile = errors.New("ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store users in the Redis configuration.")

// ACL SAVE writes the users to the ACL file, ACL LOAD replaces them by those in the file.
var (
	aclSave = Command{
		Name: "save", Syntax: "ACL SAVE",
		Summary: "Saves the effective ACL rules in the configured ACL file.",
		Since:   "6.0.0", Group: "server", Complexity: "O(N). Where N is the number of configured users.",
		Arity: 2, Flags: Admin | NoScript | Loading | Stale, Categories: CatAdmin | CatSlow | CatDangerous,
		// Users survive a restart without the ACL file, which is meant for other programs or another cluster.
		Class: Barrier,
		Serve: func(c *ServeCall) error {
			return withACLFile(c, commands.Node.SaveACLFile)
		},
	}
	aclLoad = Command{
		Name: "load", Syntax: "ACL LOAD",
		Summary: "Reloads the rules from the configured ACL file.",
		Since:   "6.0.0", Group: "server", Complexity: "O(N). Where N is the number of configured users.",
		Arity: 2, Flags: Admin | NoScript | Loading | Stale, Categories: CatAdmin | CatSlow | CatDangerous,
		Differences: "Changes the users on all nodes. If the file has no `default` user, that user [is not reset](../run/security.md#acl-files).",
		Class:       Barrier,
		Serve: func(c *ServeCall) error {
			return withACLFile(c, commands.Node.LoadACLFile)
		},
	}
)

// withACLFile runs do in the background if an ACL file is configured, and replies OK when it succeeds.
func withACLFile(c *ServeCall, do func(commands.Node) error) error {
	if c.Node.ACLFile() == "" {
		return errNoACLFile
	}
	node := c.Node
	c.Background(func() ([]byte, error) { return wire.AppendSimple(nil, "OK"), do(node) })
	return nil
}
