package commands

import (
	"bytes"
	"errors"

	"github.com/millrace-io/millrace/resp/wire"
)

// RENAME key newkey and RENAMENX rename a key, which keeps its TTL and consumer groups. RENAME overwrites an existing newkey.
// https://redis.io/docs/latest/commands/rename/
var (
	rename = Command{
		Name: "rename", Syntax: "RENAME key newkey",
		Summary: "Renames a key and overwrites the destination.",
		Since:   "1.0.0", Group: "generic", Complexity: "O(1)",
		Arguments: renameArguments,
		Arity:     3, Flags: Write, Categories: CatKeyspace | CatWrite | CatSlow,
		Keys: renameKeys("update"), DeadLetterSource: destinationIfDeadLetters,
		Class:   Log,
		Entries: EntryUse{Transfer: WholeValue, Destination: secondKey},
		Run: func(c *Call) error {
			if _, err := renameKey(c, false); err != nil {
				return err
			}
			c.Out = wire.AppendSimple(c.Out, "OK")
			return nil
		},
		Quiet: func(c *Call) bool { return quietRename(c, false) },
	}
	renameNX = Command{
		Name: "renamenx", Syntax: "RENAMENX key newkey",
		Summary: "Renames a key only when the target key name doesn't exist.",
		Since:   "1.0.0", Group: "generic", Complexity: "O(1)",
		History:   [][2]string{{"3.2.0", "The command no longer returns an error when source and destination names are the same."}},
		Arguments: renameArguments,
		Arity:     3, Flags: Write | Fast, Categories: CatKeyspace | CatWrite | CatFast,
		Keys: renameKeys("insert"), DeadLetterSource: destinationIfDeadLetters,
		Class:   Log,
		Entries: EntryUse{Transfer: WholeValue, Destination: secondKey},
		Run: func(c *Call) error {
			renamed, err := renameKey(c, true)
			if err != nil {
				return err
			}
			n := int64(0)
			if renamed {
				n = 1
			}
			c.Out = wire.AppendInt(c.Out, n)
			return nil
		},
		Quiet: func(c *Call) bool { return quietRename(c, true) },
	}
)

var renameArguments = []Argument{KeyArgument, {Name: "newkey", Type: "key", KeySpec: 2}}

func renameKeys(does string) []KeySpec {
	return []KeySpec{
		{Flags: []string{"RW", "access", "delete"}, Begin: 1, Step: 1},
		{Flags: []string{"OW", does}, Begin: 2, Step: 1},
	}
}

// renameKey renames the key. It returns false if the names are equal, or if onlyNew is set and the new name exists.
func renameKey(c *Call, onlyNew bool) (bool, error) {
	from, to := c.Args[1], c.Args[2]
	k, err := c.KeyToChange(c.DB, from)
	switch {
	case err != nil:
		return false, err
	case k == nil:
		return false, ErrNoSuchKey
	case bytes.Equal(from, to):
		return false, nil
	}
	old, err := c.KeyToChange(c.DB, to)
	if err != nil || old != nil && onlyNew {
		return false, err
	}
	if err := checkNewName(streamOf(k), to); err != nil {
		return false, err
	}
	c.DB.Rename(k, c.DB, to)
	c.Signal(from)
	c.Signal(to)
	c.Notify(EventGeneric, "rename_from", from)
	c.Notify(EventGeneric, "rename_to", to)
	return true, nil
}

func quietRename(c *Call, onlyNew bool) bool {
	k, known := c.QuietKey(c.DB, c.Args[1])
	old, alsoKnown := c.QuietKey(c.DB, c.Args[2])
	return known && alsoKnown && (k == nil || bytes.Equal(c.Args[1], c.Args[2]) || onlyNew && old != nil)
}

// SWAPDB index1 index2 exchanges two databases. A client that has selected one of them then
// sees the keys of the other.
// https://redis.io/docs/latest/commands/swapdb/
var swapDB = Parsed(Command{
	Name: "swapdb", Syntax: "SWAPDB index1 index2",
	Summary: "Swaps two Redis databases.",
	Since:   "4.0.0", Group: "server", Complexity: "O(W) where W is the number of blocked clients.",
	// Two swaps that cancel each other out do not abort a transaction that watches a key in either database.
	Arguments: []Argument{{Name: "index1", Type: "integer"}, {Name: "index2", Type: "integer"}},
	Arity:     3, Flags: Write | Fast, Categories: CatKeyspace | CatWrite | CatFast | CatDangerous,
	Class: Log, Spread: &Spread{merge: spreadOK.merge, partly: errSwappedPartly, fences: true, check: checkSwapArgs},
	Entries:     EntryUse{Transfer: WholeDatabases},
	NeedsTopics: func([][]byte) bool { return true },
}, parseSwap, runSwapDB, func(c *Call, s swap) bool {
	return s.i == s.j || !c.hasDB(s.i) || !c.hasDB(s.j)
})

var errSwappedPartly = errors.New("UNCERTAIN only some partitions have confirmed the swap, and a retry would swap those back: check both databases")

// swap has the indexes of two databases.
type swap struct{ i, j int }

func parseSwap(args [][]byte) (s swap, err error) {
	if s.i, err = otherDB(args[1]); err != nil {
		return s, errFirstDB
	}
	if s.j, err = otherDB(args[2]); err != nil {
		return s, errSecondDB
	}
	return s, nil
}

func checkSwapArgs(c *Call, args [][]byte) error {
	s, err := parseSwap(args)
	if err != nil {
		return err
	}
	return checkSwap(c, s)
}

func checkSwap(c *Call, s swap) error {
	switch {
	case !c.hasDB(s.i) || !c.hasDB(s.j):
		return ErrDBIndex
	case s.i == s.j:
		return nil
	case c.State.DB(s.i).HasTopics() || c.State.DB(s.j).HasTopics():
		return ErrSwapWithTopic
	}
	return checkExchange(c, s.i, s.j)
}

func runSwapDB(c *Call, s swap) error {
	if err := checkSwap(c, s); err != nil {
		return err
	}
	if s.i != s.j {
		c.State.Swap(s.i, s.j)
		c.SignalAll()
	}
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}
