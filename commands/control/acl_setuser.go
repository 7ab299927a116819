//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package control

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/acl"
	"github.com/millrace-io/millrace/resp/wire"
)

var (
	errUserName    = errors.New("ERR Usernames can't contain spaces or null characters")
	errDefaultUser = errors.New("ERR The 'default' user cannot be removed")
)

// ACL SETUSER username [rule [rule ...]] applies the rules atomically. The change must go through the replicated log, so the reply is
// sent from another goroutine.
var aclSetUser = Command{
	Name: "setuser", Syntax: "ACL SETUSER username [rule [rule ...]]",
	Summary: "Creates and modifies an ACL user and its rules.",
	Since:   "6.0.0", Group: "server", Complexity: "O(N). Where N is the number of rules provided.",
	Arguments: []Argument{{Name: "username", Type: "string"}, {Name: "rule", Type: "string", Optional: true, Multiple: true}},
	History:   [][2]string{{"6.2.0", "Added Pub/Sub channel patterns."}, {"7.0.0", "Added selectors and key based permissions."}},
	Arity:     -3, Flags: Admin | NoScript | Loading | Stale, Categories: CatAdmin | CatSlow | CatDangerous,

	Class: Barrier, Secrets: secretRules,
	Serve: func(c *ServeCall) error {
		name := string(c.Args[2])
		if !acl.IsWord(name) {
			return errUserName
		}
		rules := make([]string, len(c.Args)-3)
		for i, rule := range c.Args[3:] {
			rules[i] = string(rule)
		}
		node := c.Node
		c.Background(func() ([]byte, error) {
			return wire.AppendSimple(nil, "OK"), node.Users().Change(name, rules, node.LogUsers)
		})
		return nil
	},
}

// ACL DELUSER username [username ...] deletes users, and closes the connections of their clients.
var aclDelUser = Command{
	Name: "deluser", Syntax: "ACL DELUSER username [username ...]",
	Summary: "Deletes ACL users, and terminates their connections.",
	Since:   "6.0.0", Group: "server", Complexity: "O(1) amortized time considering the typical user.",
	Arguments: []Argument{{Name: "username", Type: "string", Multiple: true}},
	Arity:     -3, Flags: Admin | NoScript | Loading | Stale, Categories: CatAdmin | CatSlow | CatDangerous,

	Class: Barrier,
	Serve: func(c *ServeCall) error {
		var names []string
		for _, arg := range c.Args[2:] {
			name := string(arg)
			if name == commands.DefaultUser {
				return errDefaultUser
			}
			names = append(names, name)
		}
		node := c.Node
		c.Background(func() ([]byte, error) {
			n, err := node.Users().Delete(names, node.LogUsers)
			return wire.AppendInt(nil, int64(n)), err
		})
		return nil
	},
}

// secretRules returns the indexes of all arguments that may be a password, including one that lacks its prefix or is in the position
// of the user name.
func secretRules(args [][]byte, node commands.Node) (secret []int) {
	for i := 2; i < len(args); i++ {
		text := string(args[i])
		if i == 2 && acl.IsPassword(text) || i > 2 && !node.Users().IsPublicRule(text) {
			secret = append(secret, i)
		}
	}
	return secret
}
