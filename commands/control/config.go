package control

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// CONFIG: the settings, under Redis' names.
// https://redis.io/docs/latest/commands/config/
var config = Command{
	Name: "config", Syntax: "CONFIG", Summary: "A container for server configuration commands.",
	Since: "2.0.0", Group: "server", Complexity: "Depends on subcommand.",
	Arity: -2, Categories: CatSlow,
	Class: Barrier,
	Sub:   []*Command{&configGet, configHelp, &configResetStat, &configRewrite, &configSet},
}

var configHelp = commands.HelpCommand("config", "server", "5.0.0", 0,
	"GET <pattern>", "    Return parameters matching the glob-like <pattern> and their values.",
	"SET <directive> <value>", "    Set the configuration <directive> to <value>.",
	"RESETSTAT", "    Reset statistics reported by the INFO command.",
	"REWRITE", "    Rewrite the configuration file.",
)

const configFlags = Admin | NoScript | Loading | Stale

// CONFIG GET pattern [pattern ...].
var configGet = Command{
	Name: "get", Syntax: "CONFIG GET parameter [parameter ...]", Frequent: true,
	Summary: "Returns the effective values of configuration parameters.",
	Since:   "2.0.0", Group: "server", Complexity: "O(N) when N is the number of configuration parameters provided",
	History: [][2]string{{"7.0.0", "Added the ability to pass multiple pattern parameters in one call"}},
	Arguments: []Argument{{Name: "parameter", Type: "block", Multiple: true, Args: []Argument{
		{Name: "parameter", Type: "string"},
	}}},
	Arity: -3, Flags: configFlags, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier, Traits: Stateless,
	Serve: func(c *ServeCall) error {
		var found [][2]string
		seen := make(map[string]bool)
		for _, pattern := range c.Args[2:] {
			for _, pair := range c.Node.Config().Match(string(pattern)) {
				// Redis returns an exact name as the client wrote it.
				if name := strings.ToLower(pair[0]); !seen[name] {
					seen[name] = true
					found = append(found, pair)
				}
			}
		}
		c.Out = wire.AppendMap(c.Out, c.Session.Proto(), len(found))
		for _, pair := range found {
			c.Out = wire.AppendBulkString(c.Out, pair[0])
			c.Out = wire.AppendBulkString(c.Out, pair[1])
		}
		return nil
	},
}

// CONFIG SET parameter value [parameter value ...] sets the parameters atomically. Some settings are part of the replicated state and
// must go through the log, so the reply is sent from another goroutine.
var configSet = Command{
	Name: "set", Syntax: "CONFIG SET parameter value [parameter value ...]",
	Summary: "Sets configuration parameters in-flight.",
	Since:   "2.0.0", Group: "server", Complexity: "O(N) when N is the number of configuration parameters provided",
	Differences: "Some settings are [cluster-wide](../run/cluster.md#cluster-wide-settings) and persistent. Others last until the next restart, " +
		"unless CONFIG REWRITE saves them. Only [some Redis-specific " +
		"parameters](../reference/settings.md#other-redis-parameters-in-config) are accepted.",
	History: [][2]string{{"7.0.0", "Added the ability to set multiple parameters in one call."}},
	Arguments: []Argument{{Name: "data", Type: "block", Multiple: true, Args: []Argument{
		{Name: "parameter", Type: "string"}, {Name: "value", Type: "string"},
	}}},
	Arity: -4, Flags: configFlags, Categories: CatAdmin | CatSlow | CatDangerous,
	Tips:  []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
	Class: Barrier, Secrets: configSecrets,
	Serve: func(c *ServeCall) error {
		if len(c.Args)%2 != 0 {
			return commands.ErrSyntax
		}
		var pairs [][2]string
		for i := 2; i < len(c.Args); i += 2 {
			pairs = append(pairs, [2]string{string(c.Args[i]), string(c.Args[i+1])})
		}
		node, user := c.Node, c.Session.User().String()
		c.Background(func() ([]byte, error) {
			before := shownValues(node.Config(), pairs)
			err := node.Config().Set(pairs)
			if change := changeOf(before, shownValues(node.Config(), pairs)); err == nil && change != "" {
				node.Mark(change, user)
			}
			return wire.AppendSimple(nil, "OK"), err
		})
		return nil
	},
}

// shownValues returns the current values of the settings in pairs, omitting secrets.
func shownValues(settings commands.Config, pairs [][2]string) (shown [][2]string) {
	for _, pair := range pairs {
		if known, secret := settings.Knows(pair[0]); known && !secret {
			shown = append(shown, settings.Match(pair[0])...)
		}
	}
	return shown
}

// changeOf describes the changed settings, for an annotation in the metrics history.
func changeOf(before, after [][2]string) string {
	var changes []string
	for i := range min(len(before), len(after)) {
		if was, is := before[i][1], after[i][1]; was != is {
			changes = append(changes, after[i][0]+" changed from "+cmp.Or(was, "nothing")+" to "+cmp.Or(is, "nothing"))
		}
	}
	return strings.Join(changes, ", ")
}

// configSecrets returns the indexes of arguments that may be passwords. An unknown name may itself be a password, and so may the value
// after it.
func configSecrets(args [][]byte, node commands.Node) (secret []int) {
	for i := 2; i < len(args); i += 2 {
		known, isSecret := node.Config().Knows(string(args[i]))
		if !known {
			secret = append(secret, i)
		}
		if !known || isSecret || i+1 < len(args) && mayBePrivateKey(args[i], args[i+1]) {
			secret = append(secret, i+1)
		}
	}
	return secret
}

// mayBePrivateKey reports whether backup-key is set to anything other than a public key.
func mayBePrivateKey(name, value []byte) bool {
	return commands.EqualFold(name, "backup-key") && len(value) > 0 && !bytes.HasPrefix(value, []byte("age1"))
}

// CONFIG RESETSTAT.
var configResetStat = Command{
	Name: "resetstat", Syntax: "CONFIG RESETSTAT",
	Summary: "Resets the server's statistics.",
	Since:   "2.0.0", Group: "server", Complexity: "O(1)",
	Arity: 2, Flags: configFlags, Categories: CatAdmin | CatSlow | CatDangerous,
	Tips:  []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		c.Node.Config().ResetStat()
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}

// CONFIG REWRITE writes the changed settings to the configuration file. That is slow, so the reply is sent from another goroutine.
var configRewrite = Command{
	Name: "rewrite", Syntax: "CONFIG REWRITE",
	Summary: "Persists the effective configuration to file.",
	Since:   "2.8.0", Group: "server", Complexity: "O(1)",
	Arity: 2, Flags: configFlags, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		settings := c.Node.Config()
		c.Background(func() ([]byte, error) { return wire.AppendSimple(nil, "OK"), settings.Rewrite() })
		return nil
	},
}
