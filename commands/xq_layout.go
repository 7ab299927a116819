package commands

import (
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
)

// XQ.LAYOUT key: the SHARDS and KEY of a topic. It reads only the definition.
var xqLayout = Command{
	Name: "xq.layout", Syntax: "XQ.LAYOUT key",
	Summary:     "Returns the SHARDS and KEY of a topic. A plain stream has 0 shards.",
	Differences: "Unlike XQ.INFO, it works while shards are unavailable, and with only write permission on the key.",
	Since:       "0.4.0", Group: "queue", Complexity: "O(1)",
	Level:     feature.Topics,
	Arguments: []Argument{KeyArgument},
	Arity:     2, Flags: ReadOnly | Fast, Categories: CatRead | CatStream | CatFast,
	Keys:  OneKey(1, "RO"),
	Class: Read,
	Run:   runXQLayout,
}

func runXQLayout(c *Call) error {
	var spec topic.Spec
	switch s, err := c.Stream(c.Args[1]); {
	case err != nil:
		return err
	case s == nil:
		return ErrNoSuchKey
	case s.Definition() != nil:
		spec = s.Definition().Spec
	}
	c.Out = wire.AppendMap(c.Out, c.Proto, 2)
	appendIntField(c, "shards", int64(spec.Shards))
	appendField(c, "key")
	c.Out = wire.AppendBulkString(c.Out, spec.Key)
	return nil
}
