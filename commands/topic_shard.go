package commands

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// The commands that routers send to shards. Clients cannot send them. Request.Note identifies the topic. Unless noted, the reply has
// the topic.Status of each key.
const (
	ShardStatus   = "shard.status"   // key...
	ShardSync     = "shard.sync"     // config key...: applies a topic.Config, and creates missing shards without activating them
	ShardActivate = "shard.activate" // tokens floor key...: activates the shards that have one of the tokens, of 8 bytes each
	ShardDrop     = "shard.drop"     // key...
	ShardFloor    = "shard.floor"    // floor key...
	ShardAnnounce = "shard.announce" // group consumer key...: replies for each key after how many ms to announce the consumer again
	ShardPeek     = "shard.peek"     // the arguments of XAUTOCLAIM: replies with its cursor, and the IDs that it would claim or drop
)

// The commands for shards from feature.Spans on.
const (
	ShardUpdate  = "shard.update"  // config group key...: applies the result of TopicEdit; replies how many shards lack an earlier change
	ShardSources = "shard.sources" // key: the names of the topics that send their dead letters to this one
	ShardClear   = "shard.clear"   // key...: removes all entries, also scheduled ones
	ShardRestore = "shard.restore" // the arguments of XQ.RESTORE
)

func shardCommands() []*Command {
	keysFrom := func(first int) []KeySpec { return []KeySpec{{Flags: []string{"RW"}, Begin: first, Last: -1, Step: 1}} }
	return []*Command{
		{Name: ShardStatus, Class: Read, Keys: keysFrom(1), Spread: SpreadList, Run: appendStatuses},
		{Name: ShardSync, Keys: keysFrom(2), Spread: SpreadList, unguarded: true, Run: runShardSync},
		{Name: ShardActivate, Keys: keysFrom(3), Spread: SpreadList, unguarded: true, Run: runShardActivate},
		{Name: ShardDrop, Keys: keysFrom(1), Spread: SpreadList, unguarded: true, Run: runShardDrop},
		{Name: ShardFloor, Keys: keysFrom(2), Spread: SpreadList, Run: runShardFloor},
		{Name: ShardAnnounce, Keys: keysFrom(3), Spread: SpreadList, Run: runShardAnnounce},
		{Name: ShardUpdate, Keys: keysFrom(3), Spread: spreadSum, Run: runShardUpdate},
		{Name: ShardSources, Class: Read, Keys: OneKey(1, "RO"), Run: runShardSources},
		{Name: ShardClear, Keys: keysFrom(1), Spread: SpreadList, Run: runShardClear},
		{Name: ShardRestore, Flags: DenyOOM, Keys: OneKey(1, "RW"), Run: runShardRestore},
		{Name: ShardPeek, Class: Read, Keys: OneKey(1, "RO"), Run: runShardPeek},
	}
}

func shardKeys(c *Call) [][]byte { return c.Args[c.Command.Keys[0].Begin:] }

func watermarkOf(s *keyspace.StreamValue) streams.ID { return s.Shard().Watermark(s.LastID()) }

func appendStatuses(c *Call) error {
	c.Out = wire.AppendArray(c.Out, len(shardKeys(c)))
	var scratch [80]byte
	for _, key := range shardKeys(c) {
		var status topic.Status
		if s := c.DB.TopicKey(key); s.Shard() != nil {
			status = topic.Status{ID: s.Shard().ID, Token: s.Shard().Token, Length: s.Len(), Last: s.LastID(), Watermark: watermarkOf(s)}
		}
		c.Out = wire.AppendBulk(c.Out, status.AppendTo(scratch[:0]))
	}
	return nil
}

// shardConfig is a topic.Config with its options parsed.
type shardConfig struct {
	*topic.Config
	retention *keyspace.Retention
	policies  []groups.Policy
}

func parseShardConfig(b []byte) (config shardConfig, err error) {
	config.Config, err = topic.ParseConfig(b)
	if err != nil {
		return config, WithCode(err)
	}
	for _, g := range config.Settings {
		p, err := parsePolicy(ArgsOf(g.Policy))
		if err != nil {
			return config, err
		}
		config.policies = append(config.policies, p)
	}
	config.retention, err = parseRetention(ArgsOf(config.Retention))
	return config, err
}

func runShardSync(c *Call) error {
	if err := checkTopicsAllowed(c); err != nil {
		return err
	}
	config, err := parseShardConfig(c.Args[1])
	if err != nil {
		return err
	}
	for _, key := range shardKeys(c) {
		if k, _ := c.DB.Get(key, c.Now); k != nil && !k.IsShard() {
			return fmt.Errorf("ERR key %q is reserved for a shard of the topic: rename that key", key)
		}
	}
	token := c.Draw() | 1
	for _, key := range shardKeys(c) {
		if c.DB.GetForWrite(key, c.Now) == nil {
			number := config.ShardOfSlot(keyspace.Slot(key))
			c.DB.PutStream(key).SetShard(&topic.Shard{Spec: config.Spec, Number: number, Token: token})
		}
		if shard := c.DB.TopicKey(key).Shard(); shard.ID == config.ID && shard.Version < config.Version {
			s := topicKeyForWrite(c, key)
			config.applyTo(c, key, s, groupNames(s))
		}
	}
	return appendStatuses(c)
}

func runShardUpdate(c *Call) error {
	config, err := parseShardConfig(c.Args[1])
	if err != nil {
		return err
	}
	behind, group := int64(0), []string{string(c.Args[2])}
	for _, key := range shardKeys(c) {
		switch s := topicKeyForWrite(c, key); {
		case s.Shard().Version+1 == config.Version:
			config.applyTo(c, key, s, group)
		case s.Shard().Version < config.Version:
			behind++
		}
	}
	c.Out = wire.AppendInt(c.Out, behind)
	return nil
}

func groupNames(s *keyspace.StreamValue) (names []string) {
	s.EachGroup(func(name string, _ *groups.Group) bool {
		names = append(names, name)
		return true
	})
	return names
}

// applyTo updates a shard from an earlier version, since which only the named groups can have been destroyed.
func (config *shardConfig) applyTo(c *Call, key []byte, s *keyspace.StreamValue, names []string) {
	shard := new(*s.Shard())
	for _, name := range names {
		i, found := findGroupVersions(config.Groups, name)
		kept := found && config.Groups[i].Created <= shard.Version
		if !kept && s.DropGroup([]byte(name)) {
			shard = shard.WithTurn(topic.Turn{Group: name})
		}
		if len(shard.Rosters) > 0 && (!kept || !config.policies[i].Exclusive) {
			shard = shard.WithRoster(topic.Roster{Group: name})
		}
	}
	for i := range config.Groups {
		config.applyGroup(c, key, s, i)
	}
	if !sameRetention(s.Retention(), config.retention) {
		s.RequestRetention(c.Now)
	} else if s.Len() > 0 {
		s.RequestRetention(nextRulesTick(c.Now))
	}
	changeRetention(c, key, s, config.retention)
	s.SetIDMP(config.IDMP)
	shard.Version, shard.MissingDeadLetters = config.Version, ""
	s.SetShard(shard)
	c.Signal(key)
}

const unknownEntriesRead = -1

func (config *shardConfig) applyGroup(c *Call, key []byte, s *keyspace.StreamValue, i int) {
	name, settings := []byte(config.Groups[i].Name), config.Settings[i]
	if s.Group(name) == nil {
		s.CreateGroup(name, groups.New(settings.Start, unknownEntriesRead))
	}
	g := s.GroupForWrite(name)
	if config.Groups[i].Moved > s.Shard().Version {
		s.CloseJobs(streams.MaxID)
		g.SetLastID(settings.Start)
		g.SetEntriesRead(unknownEntriesRead)
		groupRulesChanged(c, key, s, g)
	}
	policy := orderedByKey(c, config.retention, config.policies[i]) // the definition may be at a lower level
	configureGroup(c, key, s, g, &policy, settings.PausedUntil)
}

func configureGroup(c *Call, key []byte, s *keyspace.StreamValue, g *groups.Group, policy *groups.Policy, pausedUntil int64) {
	if *g.Policy() != *policy {
		applyPolicy(c, key, s, g, *policy)
	}
	if g.Rules().PausedUntil() != pausedUntil {
		g.EnableRules().Pause(pausedUntil)
		rulesChanged(c, key, s)
	}
}

func runShardActivate(c *Call) error {
	floor, err := parseID(c.Args[2])
	if err != nil {
		return err
	}
	for _, key := range shardKeys(c) {
		shard := c.DB.TopicKey(key).Shard()
		if shard != nil && shard.Token != 0 && bytes.Contains(c.Args[1], binary.BigEndian.AppendUint64(nil, shard.Token)) {
			shard = new(*shard)
			shard.Token, shard.Floor = 0, floor
			topicKeyForWrite(c, key).SetShard(shard)
		}
	}
	return appendStatuses(c)
}

func runShardDrop(c *Call) error {
	for _, key := range shardKeys(c) {
		if shard := c.DB.TopicKey(key).Shard(); shard != nil && shard.ID == topic.ParseNote(c.Note).ID {
			c.DB.Delete(key)
			c.Signal(key)
		}
	}
	return appendStatuses(c)
}

func runShardClear(c *Call) error {
	for _, key := range shardKeys(c) {
		k, s, _ := c.StreamForWrite(key)
		trimHead(c, s, streams.Trim{Kind: streams.TrimMaxLen})
		for s.Scheduled().Len() > 0 {
			s.Cancel(s.Scheduled().First().Name)
		}
		s.ProducersForWrite().Forget(math.MaxInt64, math.MaxInt)
		c.DB.Touch(k)
		if s.Shard().Number == 0 {
			c.Notify(EventGeneric, "del", key)
		}
	}
	return appendStatuses(c)
}

func runShardPeek(c *Call) error {
	o, err := parseAutoClaim(c.Args)
	if err != nil {
		return err
	}
	s, g, _ := c.quietGroup(c.Args[1], c.Args[2])
	if g == nil {
		return noSuchKeyOrGroup(c.Args[1], c.Args[2])
	}
	consumer, _ := g.Consumer(c.Args[3])
	w := o.walk(c, s, g, consumer, o.limit)
	c.Out = appendID(wire.AppendArray(c.Out, 2), w.cursor)
	c.Out = wire.AppendArray(c.Out, len(w.found))
	for _, p := range w.found {
		c.Out = appendID(c.Out, p.ID)
	}
	return nil
}

// runShardSources relies on a queue and its dead letters being in shards with the same number and slot.
func runShardSources(c *Call) error {
	own, name := c.DB.TopicKey(c.Args[1]).Shard(), topic.NameOf(c.Args[1])
	var sources []string
	c.DB.EachTopic(0, func(x *keyspace.TopicIndex) {
		isOwn := func(to []byte) bool { return bytes.Equal(to, name) }
		if x.SameLayout(own.Spec) && slices.ContainsFunc(deadLetterStreams(x.Shard(own.Number)), isOwn) {
			sources = append(sources, x.Name)
		}
	})
	c.Out = wire.AppendArray(c.Out, len(sources))
	for _, source := range sources {
		c.Out = wire.AppendBulkString(c.Out, source)
	}
	return nil
}
