package topics

import (
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
)

// deleteTopics deletes those keys of the call that are topics, and adds their number to deleted.
func deleteTopics(c *call, deleted int64) (merge.Value, error) {
	names := namesOf(c)
	configs, err := lookUp(c, names...)
	for i := 0; err == nil && i < len(names); i++ {
		if configs[i] != nil && !slices.Contains(names[:i], names[i]) {
			var n int64
			n, err = deleteTopic(c, names[i], configs[i], names)
			deleted += n
		}
	}
	if err != nil && deleted > 0 && len(names) > 1 {
		err = uncertain("only some of the keys may have been deleted", err)
	}
	return merge.Int(deleted), err
}

// deleteTopic empties a dead-letter topic that is in use. If its name were free, a reader could create
// a plain stream there, which would stop the dead letters.
func deleteTopic(c *call, n name, config *topic.Config, alsoDeleted []name) (deleted int64, err error) {
	t := newResolved(n, config.Spec)
	if config.Usable() {
		switch used, err := receivesDeadLetters(c, t, alsoDeleted); {
		case err != nil && causeOf(err) != shardMissing:
			return 0, err
		case used:
			return 1, reset(c, t)
		}
	}
	reply, err := c.one(c.command(t, commands.TopicDelete, n.key))
	if err != nil {
		return 0, err
	}
	return reply.Int(), settle(c, n)
}

func receivesDeadLetters(c *call, t *resolved, except []name) (bool, error) {
	nearest := t.ShardOfSlot(keyspace.Slot([]byte(t.key))) // it is usually in the partition of the name
	reply, err := c.one(c.command(t, commands.ShardSources, t.keys[nearest]))
	if err != nil {
		return false, err
	}
	var sources []name
	for _, source := range reply.List() {
		if n := (name{t.db, string(source.Text())}); !slices.Contains(except, n) {
			sources = append(sources, n)
		}
	}
	configs, err := lookUp(c, sources...)
	return slices.ContainsFunc(configs, func(config *topic.Config) bool { return config != nil && !config.Deleting }), err
}

// reset removes the entries, the retention and the groups of a topic, while it keeps accepting entries.
func reset(c *call, t *resolved) error {
	configs, err := configsOf(c.all(lookupRequest(c, t.name)))
	if err != nil || configs[0] == nil {
		return err
	}
	changes := [][][]byte{words("XQ.SET", t.key)}
	for _, g := range configs[0].Groups {
		changes = append(changes, words("XGROUP", "DESTROY", t.key, g.Name))
	}
	_, err = c.one(c.command(t, commands.ShardClear, t.keys))
	for i := 0; err == nil && i < len(changes); i++ {
		_, err = changeTopic(c, t, changes[i])
	}
	if err != nil {
		return uncertain("the dead-letter topic may be only partly emptied: repeat the command", err)
	}
	return nil
}
