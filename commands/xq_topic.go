package commands

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
)

// XQ.TOPIC key [SHARDS n] [KEY field]: creates a topic. Run stores only the definition; the router then creates the shards.
var xqTopic = Parsed(Command{
	Name: "xq.topic", Syntax: "XQ.TOPIC key [SHARDS count] [KEY field]",
	Summary: "Creates a topic: a stream whose entries are spread over shards, and so over partitions.",
	Differences: "SHARDS is a power of two from 1 to 256, by default 16, and cannot be changed later. KEY [selects an entry's " +
		"shard](../build/topics.md#shards-and-ordering). Repeating the same definition succeeds.",
	Since: "0.4.0", Group: "queue", Complexity: "O(N) where N is the number of shards.",
	Level: feature.Topics,
	Arguments: []Argument{
		KeyArgument,
		{Name: "count", Type: "integer", Token: "SHARDS", Optional: true},
		{Name: "field", Type: "string", Token: "KEY", Optional: true},
	},
	Arity: -2, Flags: Write | DenyOOM | NoScript | NoMulti, Categories: CatWrite | CatStream | CatSlow,
	Keys:        OneKey(1, "RW", "insert"),
	Class:       Log,
	NeedsTopics: func([][]byte) bool { return true },
	unguarded:   true,
}, ParseTopic, runXQTopic, func(c *Call, _ topic.Spec) bool {
	k, known := c.QuietKey(c.DB, c.Args[1])
	return known && k != nil
})

// ParseTopic parses the arguments of XQ.TOPIC.
func ParseTopic(args [][]byte) (spec topic.Spec, err error) {
	spec.Shards = topic.DefaultShards
	r, keyed := optionReader{args: args[2:]}, false
	for r.next() {
		switch {
		case r.is("shards"):
			spec.Shards = int(r.number(1, topic.MaxShards))
		case r.is("key"):
			spec.Key, keyed = string(r.text()), true
		default:
			r.invalid = true
		}
	}
	switch {
	case r.err() != nil:
		return spec, r.err()
	case !topic.ValidShards(spec.Shards):
		return spec, fmt.Errorf("ERR SHARDS must be a power of two, not '%d'", spec.Shards)
	case keyed && spec.Key == "":
		return spec, errors.New("ERR KEY needs the name of a field")
	case max(len(spec.Key), len(args[1])) > topic.MaxName:
		return spec, fmt.Errorf("ERR the name and the KEY of a topic are limited to %d bytes", topic.MaxName)
	case len(topic.NameOf(args[1])) != len(args[1]):
		return spec, errShardKey
	}
	return spec, nil
}

func runXQTopic(c *Call, spec topic.Spec) error {
	if err := checkTopicsAllowed(c); err != nil {
		return err
	}
	name := c.Args[1]
	k, err := c.KeyToChange(c.DB, name)
	switch d := streamOf(k).Definition(); {
	case err != nil:
		return err
	case k == nil:
		spec.ID = topic.ID(c.Draw() | 1)
		c.DB.PutStream(name).SetDefinition(&topic.Definition{Spec: spec, Version: 1})
		c.Signal(name)
	case d == nil:
		return fmt.Errorf("WRONGTYPE key '%s' holds a %s that is not a topic: use another name", Quoted(name), k.Kind())
	case d.Deleting:
		return ErrTopicUnknown
	case !d.SameLayout(spec):
		return fmt.Errorf("ERR topic '%s' exists with %s, which cannot be changed: use another name", Quoted(name), strings.Join(TopicOptions(d.Spec), " "))
	}
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

// TopicOptions returns the options of XQ.TOPIC for a topic.
func TopicOptions(spec topic.Spec) (args []string) {
	args = []string{"SHARDS", strconv.Itoa(spec.Shards)}
	if spec.Key != "" {
		args = append(args, "KEY", spec.Key)
	}
	return args
}
