package commands

import (
	"strings"

	"github.com/millrace-io/millrace/resp/wire"
)

// DEL key [key ...]: deletes keys. A repeated name counts once.
// https://redis.io/docs/latest/commands/del/
var del = Command{
	Name: "del", Syntax: "DEL key [key ...]",
	Summary: "Deletes one or more keys.",
	Since:   "1.0.0", Group: "generic",
	Complexity: "O(N) where N is the number of keys. Their memory is freed in the background.",
	Arguments:  []Argument{ManyKeysArgument},
	Arity:      -2, Flags: Write, Categories: CatKeyspace | CatWrite | CatSlow,
	Tips:  []string{"request_policy:multi_shard", "response_policy:agg_sum"},
	Keys:  []KeySpec{{Flags: []string{"RM", "delete"}, Begin: 1, Last: -1, Step: 1}},
	Class: Log, Run: runDel, Quiet: NoneExists, Spread: spreadDelete,
	Entries: EntryUse{Transfer: NoTransfer},
}

// UNLINK key [key ...]: the same as DEL, since both free memory in the background.
// https://redis.io/docs/latest/commands/unlink/
var unlink = Command{
	Name: "unlink", Syntax: "UNLINK key [key ...]",
	Summary: "Deletes one or more keys.",
	Since:   "4.0.0", Group: "generic",
	Complexity: del.Complexity,
	Arguments:  del.Arguments,
	Arity:      -2, Flags: Write | Fast, Categories: CatKeyspace | CatWrite | CatFast,
	Tips: del.Tips, Keys: del.Keys,
	Class: Log, Run: runDel, Quiet: NoneExists, Spread: spreadDelete,
	Entries: EntryUse{Transfer: NoTransfer},
}

func runDel(c *Call) error {
	n, topics := int64(0), false
	for i, name := range c.Args[1:] {
		c.PrefetchKeys(c.Args[1:], i, 1)
		if c.DB.TopicKey(name) != nil {
			topics = true
		} else if c.DB.GetForWrite(name, c.Now) != nil {
			n++
			c.Remove(name)
		}
	}
	if topics {
		c.Out = appendTopicsRemain(c.Out, n)
	} else {
		c.Out = wire.AppendInt(c.Out, n)
	}
	return nil
}

// NoneExists reports whether no argument names an existing key, even an expired one.
func NoneExists(c *Call) bool {
	for _, name := range c.Args[1:] {
		if k, expired := c.DB.Get(name, c.Now); k != nil || expired {
			return false
		}
	}
	return true
}

// FLUSHALL [ASYNC|SYNC] and FLUSHDB delete all keys in all databases, or in the selected one. With either option, the keys disappear
// immediately and the memory is freed in the background.
// https://redis.io/docs/latest/commands/flushall/
var (
	flushAll = flushCommand("flushall", "Removes all keys from all databases.", func(c *Call) {
		for i := range c.State.Databases() {
			c.State.DB(i).Flush()
		}
	})
	flushDB = flushCommand("flushdb", "Removes all keys from the current database.", func(c *Call) { c.DB.Flush() })
)

func flushCommand(name, summary string, flush func(c *Call)) Command {
	return Command{
		Name: name, Syntax: strings.ToUpper(name) + " [ASYNC | SYNC]",
		Summary: summary, Since: "1.0.0", Group: "server", Complexity: "O(1)",
		History: [][2]string{{"4.0.0", "Added the `ASYNC` flushing mode modifier."}, {"6.2.0", "Added the `SYNC` flushing mode modifier."}},
		Arguments: []Argument{{Name: "flush-type", Type: "oneof", Optional: true, Args: []Argument{
			{Name: "async", Type: "pure-token", Token: "ASYNC", Since: "4.0.0"},
			{Name: "sync", Type: "pure-token", Token: "SYNC", Since: "6.2.0"},
		}}},
		Arity: -1, Flags: Write, Categories: CatKeyspace | CatWrite | CatSlow | CatDangerous,
		Tips:  []string{"request_policy:all_shards", "response_policy:all_succeeded"},
		Class: Log, Check: checkFlush, Spread: spreadFlush, CoversDatabase: name == "flushdb",
		Entries: EntryUse{Transfer: NoTransfer},
		Run: func(c *Call) error {
			if err := checkFlush(c.Args); err != nil {
				return err
			}
			flush(c)
			c.SignalAll()
			c.Out = wire.AppendSimple(c.Out, "OK")
			return nil
		},
	}
}

func checkFlush(args [][]byte) error {
	if len(args) > 2 || len(args) == 2 && !isFlushMode(args[1]) {
		return ErrSyntax
	}
	return nil
}

// isFlushMode reports whether word is ASYNC or SYNC. Both modes behave the same in Millrace.
func isFlushMode(word []byte) bool { return EqualFold(word, "async") || EqualFold(word, "sync") }

// EXISTS key [key ...]: the number of keys that exist. A repeated name counts each time.
// https://redis.io/docs/latest/commands/exists/
var exists = Command{
	Name: "exists", Syntax: "EXISTS key [key ...]",
	Summary: "Determines whether one or more keys exist.",
	Since:   "1.0.0", Group: "generic", Complexity: "O(N) where N is the number of keys to check.",
	History:   [][2]string{{"3.0.3", "Accepts multiple `key` arguments."}},
	Arguments: []Argument{ManyKeysArgument},
	Arity:     -2, Flags: ReadOnly | Fast, Categories: CatKeyspace | CatRead | CatFast,
	Tips:  []string{"request_policy:multi_shard", "response_policy:agg_sum"},
	Keys:  []KeySpec{{Flags: []string{"RO"}, Begin: 1, Last: -1, Step: 1}},
	Class: Read, Run: runExists, Spread: spreadSum,
}

func runExists(c *Call) error {
	n := int64(0)
	for _, name := range c.Args[1:] {
		k, err := c.Reader(name)
		if err != nil {
			return err
		}
		if k != nil {
			n++
		}
	}
	c.Out = wire.AppendInt(c.Out, n)
	return nil
}

// TOUCH key [key ...]: the number of keys that exist. Millrace does not track access times, so TOUCH is the same as EXISTS.
// https://redis.io/docs/latest/commands/touch/
var touch = Command{
	Name: "touch", Syntax: "TOUCH key [key ...]",
	Summary: "Returns the number of existing keys out of those specified.",
	Since:   "3.2.1", Group: "generic", Complexity: "O(N) where N is the number of keys.",
	Arguments: exists.Arguments,
	Arity:     -2, Flags: ReadOnly | Fast, Categories: CatKeyspace | CatRead | CatFast,
	Tips: exists.Tips, Keys: exists.Keys,
	Class: Read, Run: runExists, Spread: spreadSum,
}
