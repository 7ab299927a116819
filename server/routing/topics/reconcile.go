package topics

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
	"github.com/millrace-io/millrace/streams"
)

// flushDelay is how long a shard that was deleted under a topic stays inactive after it is recreated. The usual cause is a FLUSHALL,
// which is about to delete the definition too.
const flushDelay = 250 * time.Millisecond

// lookUp reads the configuration of each key, which is nil if the key is no topic. It may lack the groups.
func lookUp(c *call, names ...name) ([]*topic.Config, error) {
	parts := make([]*part, len(names))
	for i, n := range names {
		parts[i] = lookupRequest(c, n, "")
	}
	return configsOf(c.all(parts...))
}

// lookupRequest asks for one group, or for all if none is given.
func lookupRequest(c *call, n name, group ...string) *part {
	p := c.command(nil, commands.TopicLookup, n.key, group).detach()
	p.req.DB = n.db
	return p
}

func statusesOf(c *call, p *part) ([]topic.Status, error) {
	reply, err := c.one(p)
	if err != nil {
		return nil, err
	}
	return reply.Statuses(), nil
}

// confirm is like lookUp, but goes through the log. So it is linearizable even on a node whose reads are not.
func confirm(c *call, n name) (*topic.Config, error) {
	p := lookupRequest(c, n)
	p.req.Kind = replication.Change
	configs, err := configsOf(c.all(p))
	if err != nil {
		return nil, err
	}
	return configs[0], nil
}

func configsOf(replies []merge.Value, err error) ([]*topic.Config, error) {
	configs := make([]*topic.Config, len(replies))
	for i := 0; err == nil && i < len(replies); i++ {
		if !commands.IsNull(replies[i]) {
			configs[i], err = topic.ParseConfig(wire.Text(replies[i]))
		}
	}
	return configs, err
}

// reconcile makes the shards match the definition, and returns that, or nil if the key is no topic. Without repair, it trusts a
// definition that is settled.
func reconcile(c *call, n name, repair bool) (*topic.Config, error) {
	for range maxAttempts {
		configs, err := configsOf(c.all(lookupRequest(c, n)))
		if err != nil {
			return nil, err
		}
		config := configs[0]
		if config == nil || !config.Unfinished() && !repair {
			return config, nil
		}
		t, done := newResolved(n, config.Spec), true
		if config.Deleting {
			err = dropShards(c, t)
		} else {
			done, err = syncShards(c, t, config)
		}
		if err == nil && done && config.Unfinished() {
			_, err = c.one(c.command(t, commands.TopicSettle, n.key, int64(config.Version)))
		}
		if err != nil || done && !config.Deleting {
			return config, err
		}
	}
	return nil, errUnstable
}

func dropShards(c *call, t *resolved) error {
	_, err := c.one(c.command(t, commands.ShardDrop, t.keys))
	return err
}

// syncShards applies a configuration to all shards, and creates those that are missing. It returns false if it must be repeated with the
// current definition.
func syncShards(c *call, t *resolved, config *topic.Config) (done bool, err error) {
	unusable := func(s topic.Status) bool { return s.ID != t.ID || s.Token != 0 }
	statuses, err := statusesOf(c, c.command(t, commands.ShardSync, config.AppendTo(nil), t.keys))
	if err != nil || !slices.ContainsFunc(statuses, unusable) {
		return true, err
	}
	if config.Settled > 0 {
		c.pause(flushDelay)
	}
	current, err := confirm(c, t.name) // invariant 5
	switch {
	case err != nil:
		return false, err
	case current == nil || current.ID != t.ID:
		return false, dropShards(c, t)
	case current.Version != config.Version:
		return false, nil
	}
	var tokens []byte
	var floor streams.ID
	for _, s := range statuses {
		if s.ID != t.ID { // it belongs to an earlier topic of this name
			return false, dropShards(c, newResolved(t.name, topic.Spec{ID: s.ID, Shards: t.Shards}))
		}
		tokens = binary.BigEndian.AppendUint64(tokens, s.Token)
		floor = topic.Higher(floor, s.Watermark)
	}
	statuses, err = statusesOf(c, c.command(t, commands.ShardActivate, tokens, floor, t.keys))
	return !slices.ContainsFunc(statuses, unusable), err
}
