package datatypes

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

var (
	timeoutArgument = Argument{Name: "timeout", Type: "double"}
	errNoKeys       = errors.New("ERR numkeys should be greater than 0")
	errPopCount     = errors.New("ERR count should be greater than 0")
)

// firstWith returns the first existing key and its name, or nil if all keys are missing. It returns ErrWrongType if that key holds
// another type. The key may be modified only after DB.Edit and only if c.Applying is set.
func firstWith(c *Call, kind keyspace.Kind, names [][]byte) (name []byte, k *keyspace.Key, err error) {
	if c.Woken && !slices.ContainsFunc(names, func(name []byte) bool { return isOf(c, kind, name) }) {
		return nil, nil, nil // a value of another type does not unblock the command
	}
	for _, name := range names {
		k, err := c.KeyToChange(c.DB, name)
		switch {
		case err != nil:
			return nil, nil, err
		case k != nil && k.Kind() != kind:
			return nil, nil, keyspace.ErrWrongType
		case k != nil:
			return name, k, nil
		}
	}
	return nil, nil, nil
}

func isOf(c *Call, kind keyspace.Kind, name []byte) bool {
	k, _ := c.DB.Get(name, c.Now)
	return k != nil && k.Kind() == kind
}

// popFirst calls pop with the first existing key, and pop appends the reply. If all keys are missing, the command blocks, or replies
// with null if the timeout is negative.
func popFirst(c *Call, kind keyspace.Kind, names [][]byte, timeout time.Duration, limit int, pop func(name []byte, k *keyspace.Key)) error {
	name, k, err := firstWith(c, kind, names)
	switch {
	case err != nil:
		return err
	case k != nil:
		pop(name, k)
	case timeout < 0 || !c.WaitToPop(kind, names, timeout, limit):
		c.Out = wire.AppendNullArray(c.Out, c.Proto)
	}
	return nil
}

// mayWait implements Command.MayBlock for commands that always block if there is nothing to pop.
func mayWait([][]byte) bool { return true }

// parseLastSeconds parses the timeout in the last argument, which follows any number of keys.
func parseLastSeconds(args [][]byte) (time.Duration, error) {
	return commands.ParseSeconds(args[len(args)-1])
}

// timeoutIsDouble is a History entry shared by the blocking commands that predate Redis 6.
var timeoutIsDouble = [2]string{"6.0.0", "`timeout` is interpreted as a double instead of an integer."}

// manyPopArguments describes the arguments of LMPOP and ZMPOP for COMMAND DOCS. first and last are the keywords for the two ends.
func manyPopArguments(first, last string) []Argument {
	return []Argument{
		{Name: "numkeys", Type: "integer"}, commands.ManyKeysArgument,
		{Name: "where", Type: "oneof", Args: []Argument{
			{Name: strings.ToLower(first), Type: "pure-token", Token: first},
			{Name: strings.ToLower(last), Type: "pure-token", Token: last},
		}},
		{Name: "count", Type: "integer", Token: "COUNT", Optional: true},
	}
}

// manyPop holds the arguments of LMPOP, ZMPOP and their blocking variants: [timeout] numkeys key [key ...] end [COUNT count].
type manyPop struct {
	names [][]byte
	first bool // pop from LEFT or MIN, not from RIGHT or MAX
	count int
	// timeout is how long to block for an element. It is negative for the non-blocking commands.
	timeout time.Duration
}

// parseManyPop parses a manyPop whose numkeys argument is at index from. If from is greater than 1, a timeout precedes numkeys. first
// and last are the keywords for the two ends.
func parseManyPop(args [][]byte, from int, first, last string) (p manyPop, err error) {
	p.timeout = -1
	if from > 1 {
		p.timeout, err = commands.ParseSeconds(args[1]) // a timeout error is reported only if there is no other error
	}
	n, ok := commands.ParseInt(args[from])
	if !ok || n <= 0 {
		return p, errNoKeys
	}
	rest := args[from+1:]
	if n >= int64(len(rest)) {
		return p, commands.ErrSyntax
	}
	p.names, rest, p.count = rest[:n], rest[n:], 1
	p.first = commands.EqualFold(rest[0], first)
	if !p.first && !commands.EqualFold(rest[0], last) {
		return p, commands.ErrSyntax
	}
	switch {
	case len(rest) == 1:
		return p, err
	case len(rest) == 2 || !commands.EqualFold(rest[1], "count"):
		return p, commands.ErrSyntax
	}
	count, ok := commands.ParseInt(rest[2])
	switch {
	case !ok || count <= 0:
		return p, errPopCount
	case len(rest) > 3:
		return p, commands.ErrSyntax
	}
	p.count = int(count)
	return p, err
}

// wakesForPush implements Command.Wakes for LPUSH and RPUSH.
func wakesForPush(args [][]byte) commands.Wake {
	return commands.Wake{Keys: args[1:2], Kind: keyspace.ListKind, Elements: len(args) - 2, Certain: true}
}

// wakesNobody implements Command.Wakes for commands that add only to existing keys, on which no client waits.
func wakesNobody([][]byte) commands.Wake { return commands.Wake{} }
