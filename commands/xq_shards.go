package commands

import (
	"errors"

	"github.com/millrace-io/millrace/internal/state/feature"
)

// XQ.SHARDS key [value]: the shards of a topic. The router answers for topics, so Run sees only other keys.
var xqShards = Command{
	Name: "xq.shards", Syntax: "XQ.SHARDS key [value]",
	Summary:     "Lists the shards of a topic, or the shard for one value of its KEY.",
	Differences: "A key with the listed hash tag is always in the shard's partition, so a transaction can use both.",
	Since:       "0.4.0", Group: "queue", Complexity: "O(N) where N is the number of shards.",
	Level:     feature.Topics,
	Arguments: []Argument{KeyArgument, {Name: "value", Type: "string", Optional: true}},
	Arity:     -2, Flags: ReadOnly | NoScript | NoMulti, Categories: CatRead | CatStream | CatSlow,
	Keys:  OneKey(1, "RO"),
	Class: Read,
	Check: checkXQInfo,
	Run: func(c *Call) error {
		switch s, err := c.Stream(c.Args[1]); {
		case err != nil:
			return err
		case s == nil:
			return ErrNoSuchKey
		}
		return errors.New("ERR the key is a plain stream, which has no shards")
	},
}
