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
	TopicLookup = "topic.lookup" // name [group]: the topic.Config, without other groups if one is given; null for any other key
	TopicChange = "topic.change" // name command...: runs a command that changes groups or settings
	TopicEdit   = "topic.edit"   // like TopicChange; replies with the command's reply, whether it changed anything, and TopicLookup for GroupOfChange
	TopicDelete = "topic.delete" // name: begins the deletion
	TopicSettle = "topic.settle" // name version: records that all shards have the version, or are deleted
	TopicCount  = "topic.count"  // the number of partitions in which the database has a part of a topic
)

func definitionCommands(t *Table) []*Command {
	name := OneKey(1, "RW")
	return []*Command{
		{Name: TopicLookup, Class: Read, Keys: name, unguarded: true, Run: runTopicLookup},
		{Name: TopicChange, Keys: name, unguarded: true, Run: func(c *Call) error { return runTopicChange(c, t) }},
		{Name: TopicEdit, Keys: name, unguarded: true, Run: func(c *Call) error { return runTopicEdit(c, t) }},
		{Name: TopicDelete, Keys: name, unguarded: true, Run: runTopicDelete},
		{Name: TopicSettle, Keys: name, unguarded: true, Run: runTopicSettle},
		{Name: TopicCount, Class: Read, Spread: spreadCount, Run: func(c *Call) error {
			if isFenced(c, c.DBIndex) { // SWAPDB asks before it runs, and must not run in only some partitions
				return ErrModeChanging
			}
			c.Out = wire.AppendInt(c.Out, int64(Yes(c.DB.HasTopics())))
			return nil
		}},
	}
}

func runTopicLookup(c *Call) error {
	switch s := c.DB.TopicKey(c.Args[1]); {
	case s.Definition() == nil:
		c.Out = wire.AppendNull(c.Out, c.Proto)
	case len(c.Args) > 2:
		c.Out = wire.AppendBulk(c.Out, configOfGroup(s, c.Args[2], c.Now))
	default:
		c.Out = wire.AppendBulk(c.Out, TopicConfig(s, c.Now).AppendTo(nil))
	}
	return nil
}

// TopicConfig returns the configuration in a topic's definition.
func TopicConfig(s *keyspace.StreamValue, now int64) *topic.Config {
	return configWith(s, s.Definition().Groups, now)
}

// configOfGroup returns the encoded configuration without any other group.
func configOfGroup(s *keyspace.StreamValue, group []byte, now int64) []byte {
	all := s.Definition().Groups
	i, found := findGroupVersions(all, string(group))
	return configWith(s, all[i:i+Yes(found)], now).AppendTo(nil)
}

func configWith(s *keyspace.StreamValue, versions []topic.GroupVersions, now int64) *topic.Config {
	config := &topic.Config{Definition: *s.Definition(), Retention: RetentionArgs(s.Retention()), IDMP: s.Producers().Limits()}
	config.Groups = versions
	for _, v := range versions {
		config.Settings = append(config.Settings, SettingsOfGroup(s.Group([]byte(v.Name)), now))
	}
	return config
}

// SettingsOfGroup returns a group's position, its options of XQ.SET, and the end of a current pause.
func SettingsOfGroup(g *groups.Group, now int64) topic.GroupSettings {
	settings := topic.GroupSettings{Start: g.LastID(), Policy: PolicyArgs(g.Policy())}
	if g.Rules().Paused(now) {
		settings.PausedUntil = g.Rules().PausedUntil()
	}
	return settings
}

// GroupOfChange returns the only group that a change to a whole topic can affect. If there is none,
// the name is empty: sending the group of that name too does no harm.
func GroupOfChange(args [][]byte) []byte {
	switch {
	case EqualFold(args[0], "xq.pause"), EqualFold(args[0], "xq.resume"):
		return args[2]
	case len(args) > 3 && (EqualFold(args[0], "xgroup") || setsGroup(args)):
		return args[3]
	}
	return []byte{}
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
	c.Args = c.Args[2:]
	group := GroupOfChange(c.Args)
	before := configOfGroup(s, group, c.Now)
	cmd, err := t.Resolve(c.Args)
	if err == nil {
		err = cmd.Run(c)
	}
	if err != nil {
		return err
	}
	d.Version++
	i, existed := findGroupVersions(d.Groups, string(group))
	switch exists := s.Group(group) != nil; {
	case exists && !existed:
		d.Groups = slices.Concat(d.Groups[:i], []topic.GroupVersions{{Name: string(group), Created: d.Version}}, d.Groups[i:])
	case existed && !exists:
		d.Groups = slices.Concat(d.Groups[:i], d.Groups[i+1:])
	case cmd.Name == "setid":
		d.Groups = slices.Clone(d.Groups)
		d.Groups[i].Moved = d.Version
	case bytes.Equal(before, configOfGroup(s, group, c.Now)):
		return nil
	}
	s.SetDefinition(d)
	return nil
}

func runTopicEdit(c *Call, t *Table) error {
	name, group := c.Args[1], GroupOfChange(c.Args[2:])
	before := c.DB.TopicKey(name).Definition()
	c.Out = wire.AppendArray(c.Out, 3)
	if err := runTopicChange(c, t); err != nil {
		return err
	}
	s := c.DB.TopicKey(name)
	c.Out = wire.AppendInt(c.Out, int64(Yes(s.Definition() != before)))
	c.Out = wire.AppendBulk(c.Out, configOfGroup(s, group, c.Now))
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
