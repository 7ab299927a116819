package commands

import (
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XQ.TRIMMED key: tells a reader of a topic whether it has missed entries. Run handles only other keys.
var xqTrimmed = Command{
	Name: "xq.trimmed", Syntax: "XQ.TRIMMED key",
	Summary:     "Returns an ID above which no entry of a topic has been trimmed.",
	Differences: "XDEL does not count. The reply is 0-0 for a missing key, and null for a plain stream, which does not record its trims.",
	Since:       "0.5.0", Group: "queue", Complexity: "O(N) where N is the number of partitions.",
	Level:     feature.Trimmed,
	Arguments: []Argument{KeyArgument},
	Arity:     2, Flags: ReadOnly | NoScript | NoMulti, Categories: CatRead | CatStream | CatSlow,
	Keys:  OneKey(1, "RO"),
	Class: Read,
	Run: func(c *Call) error {
		s, err := c.Stream(c.Args[1])
		if s == nil {
			c.Out = appendID(c.Out, streams.ID{})
		} else {
			c.Out = wire.AppendNull(c.Out, c.Proto)
		}
		return err
	},
}

// recordTrimmed records that a shard has lost an entry. It ignores plain streams.
func recordTrimmed(c *Call, s *keyspace.StreamValue, id streams.ID) {
	if old := s.Shard(); old != nil && c.Level >= feature.Trimmed && old.Trimmed.Less(id) {
		shard := *old
		shard.Trimmed = id
		s.SetShard(&shard)
	}
}
