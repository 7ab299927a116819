package commands

import (
	"bytes"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
)

// The commands that routers send to the name of a topic. Clients cannot send them. Request.Note identifies the topic.
const (
	TopicLookup = "topic.lookup" // name: the topic.Config, or null for any other key
	TopicChange = "topic.change" // name command...: runs a command that changes groups or settings
	TopicDelete = "topic.delete" // name: begins the deletion
	TopicSettle = "topic.settle" // name version: records that all shards have the version, or are deleted
	TopicCount  = "topic.count"  // the number of partitions in which the database has a part of a topic
)

func definitionCommands(t *Table) []*Command {
	name := OneKey(1, "RW")
	return []*Command{
		{Name: TopicLookup, Class: Read, Keys: name, unguarded: true, Run: runTopicLookup},
		{Name: TopicChange, Keys: name, unguarded: true, Run: func(c *Call) error { return runTopicChange(c, t) }},
		{Name: TopicDelete, Keys: name, unguarded: true, Run: runTopicDelete},
		{Name: TopicSettle, Keys: name, unguarded: true, Run: runTopicSettle},
		{Name: TopicCount, Class: Read, Spread: spreadCount, Run: func(c *Call) error {
			if isFenced(c, c.DBIndex) { // SWAPDB asks before it runs, and must not run in only some partitions
				return errModeChanging
			}
			c.Out = wire.AppendInt(c.Out, int64(Yes(c.DB.HasTopics())))
			return nil
		}},
	}
}

func runTopicLookup(c *Call) error {
	if s := c.DB.TopicKey(c.Args[1]); s.Definition() != nil {
		c.Out = wire.AppendBulk(c.Out, TopicConfig(s, c.Now).AppendTo(nil))
	} else {
		c.Out = wire.AppendNull(c.Out, c.Proto)
	}
	return nil
}

// TopicConfig returns the configuration in a topic's definition.
func TopicConfig(s *keyspace.StreamValue, now int64) *topic.Config {
	config := &topic.Config{Definition: *s.Definition(), Retention: retentionArgs(s.Retention()), IDMP: s.Producers().Limits()}
	s.EachGroup(func(_ string, g *groups.Group) bool {
		settings := topic.GroupSettings{Start: g.LastID(), Policy: policyArgs(g.Policy())}
		if g.Rules().Paused(now) {
			settings.PausedUntil = g.Rules().PausedUntil()
		}
		config.Settings = append(config.Settings, settings)
		return true
	})
	return config
}

// definitionForWrite returns the stream with the definition that a request addresses, and a copy of that definition. Both are nil if
// the topic no longer exists.
func definitionForWrite(c *Call) (*keyspace.StreamValue, *topic.Definition) {
	d := c.DB.TopicKey(c.Args[1]).Definition()
	if d == nil || d.ID != topic.ParseNote(c.Note).ID {
		return nil, nil
	}
	return topicKeyForWrite(c, c.Args[1]), new(*d)
}

// topicKeyForWrite returns a definition or a shard that is known to exist.
func topicKeyForWrite(c *Call, key []byte) *keyspace.StreamValue {
	s, _ := c.DB.GetForWrite(key, c.Now).StreamForWrite()
	return s
}

func runTopicChange(c *Call, t *Table) error {
	s, d := definitionForWrite(c)
	if d == nil || d.Deleting {
		return ErrTopicUnknown
	}
	before := TopicConfig(s, c.Now).AppendTo(nil)
	c.Args = c.Args[2:]
	cmd, err := t.Resolve(c.Args)
	if err == nil {
		err = cmd.Run(c)
	}
	if err != nil {
		return err
	}
	moves := cmd.Name == "setid"
	if !moves && bytes.Equal(before, TopicConfig(s, c.Now).AppendTo(nil)) {
		return nil
	}
	d.Version++
	old := d.Groups
	d.Groups = nil
	s.EachGroup(func(name string, _ *groups.Group) bool {
		v := topic.GroupVersions{Name: name, Created: d.Version}
		if i, found := findGroupVersions(old, name); found {
			v = old[i]
		}
		if moves && name == string(c.Args[3]) {
			v.Moved = d.Version
		}
		d.Groups = append(d.Groups, v)
		return true
	})
	s.SetDefinition(d)
	return nil
}

func findGroupVersions(list []topic.GroupVersions, name string) (int, bool) {
	return slices.BinarySearchFunc(list, name, func(v topic.GroupVersions, name string) int { return strings.Compare(v.Name, name) })
}

func runTopicDelete(c *Call) error {
	s, d := definitionForWrite(c)
	begins := d != nil && !d.Deleting
	if begins {
		d.Deleting = true
		d.Version++
		s.SetDefinition(d)
	}
	c.Out = wire.AppendInt(c.Out, int64(Yes(begins)))
	return nil
}

func runTopicSettle(c *Call) error {
	version, err := ParseInteger(c.Args[2])
	if err != nil {
		return err
	}
	switch s, d := definitionForWrite(c); {
	case d == nil:
	case d.Deleting && d.Version == uint64(version):
		c.Remove(c.Args[1])
	default:
		d.Settled = max(d.Settled, uint64(version))
		s.SetDefinition(d)
	}
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}
