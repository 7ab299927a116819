package topics

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
)

// change runs a command on the definition of the call's first topic, and answers once all shards have the result.
func change(c *call, args [][]byte) (merge.Value, error) { return changeTopic(c, c.topics[0], args) }

func changeTopic(c *call, t *resolved, args [][]byte) (merge.Value, error) {
	edit, err := editDefinition(c, t, args)
	if err != nil {
		return nil, err
	}
	return spread(c, t, edit, commands.GroupOfChange(args))
}

// editDefinition validates a change, and stores it in the topic's definition.
func editDefinition(c *call, t *resolved, args [][]byte) (merge.Edit, error) {
	reply, err := c.one(c.command(t, commands.TopicEdit, t.key, args))
	if err != nil {
		return merge.Edit{}, rejectedChange(c, t, err)
	}
	return reply.Edit(), nil
}

// spread brings an edit of the definition to the shards, and returns the reply of its command.
func spread(c *call, t *resolved, edit merge.Edit, group []byte) (merge.Value, error) {
	done, err := updateShards(c, t, edit, group)
	switch {
	case err != nil && causeOf(err) != shardMissing:
		return nil, uncertain(changeUnfinished, err)
	case !done:
		return edit.Reply, settle(c, t.name)
	}
	return edit.Reply, nil
}

// rejectedChange returns the error of a change. After BUSYGROUP, a client expects the group to exist.
func rejectedChange(c *call, t *resolved, err error) error {
	if causeOf(err) != busyGroup {
		return err
	}
	if configs, failed := lookUp(c, t.name); failed == nil && configs[0] != nil && !configs[0].Unfinished() {
		return err
	}
	return cmp.Or(settle(c, t.name), err)
}

// updateShards sends only the group that has changed. It reports whether that was enough.
func updateShards(c *call, t *resolved, edit merge.Edit, group []byte) (done bool, err error) {
	config, err := topic.ParseConfig(edit.Config)
	if err != nil || !edit.Changed {
		return err == nil && !config.Unfinished(), err
	}
	behind, err := c.one(c.command(t, commands.ShardUpdate, edit.Config, group, t.keys))
	if err != nil || behind.Int() > 0 {
		return false, err
	}
	_, err = c.one(c.command(t, commands.TopicSettle, t.key, int64(config.Version)))
	return err == nil, err
}

const changeUnfinished = "the change is stored, but has not reached all shards yet: the cluster will finish it"

// settle brings a change that is in the definition to the shards.
func settle(c *call, n name) error {
	config, err := reconcile(c, n, false)
	if err != nil {
		return uncertain(changeUnfinished, err)
	}
	c.router.remember(n, config)
	return nil
}

// remember caches the result of a reconciliation.
func (r *Router) remember(n name, config *topic.Config) {
	var spec *topic.Spec
	if config != nil {
		spec = &config.Spec
		r.Notify()
	}
	r.catalog.update(map[name]*topic.Spec{n: spec})
}

// create runs XQ.TOPIC.
func create(c *call) (merge.Value, error) {
	reply, err := c.one(unchanged(c))
	if err != nil || c.topics != nil && c.topics[0] != nil {
		return reply, err
	}
	return reply, settle(c, name{c.q.DB, string(c.args[1])})
}

// createLike creates a topic with the same SHARDS and KEY as t, unless it exists.
func createLike(c *call, t *resolved, key string) error {
	p := c.command(t, "xq.topic", key, commands.TopicOptions(t.Spec))
	if _, err := c.one(p); err != nil {
		return err
	}
	config, err := reconcile(c, name{t.db, key}, false)
	if err == nil {
		c.router.remember(name{t.db, key}, config)
	}
	return err
}

// placeGroup runs XGROUP CREATE and XGROUP SETID. All shards start at the same ID.
func placeGroup(c *call) (merge.Value, error) {
	const idAt = 4
	t, args := c.topics[0], slices.Clone(c.args)
	if err := commands.CheckOnTopic(t.Spec, c.cmd, args); err != nil {
		return nil, err
	}
	if string(args[idAt]) == "$" {
		if c.cmd.Name == "create" && hasGroup(c, t, args[3]) {
			return nil, rejectedChange(c, t, failureOf(commands.ErrBusyGroup))
		}
		end, err := endOf(c, t)
		if err != nil {
			return nil, err
		}
		args[idAt] = end.AppendText(nil)
	}
	return change(c, args)
}

// hasGroup reports whether a topic is known to have a group. It needs only the partition of the name.
func hasGroup(c *call, t *resolved, group []byte) bool {
	configs, err := configsOf(c.all(lookupRequest(c, t.name, string(group))))
	return err == nil && configs[0] != nil && slices.ContainsFunc(configs[0].Groups, func(g topic.GroupVersions) bool { return g.Name == string(group) })
}

// configure runs XQ.SET and XQ.ALTER.
func configure(c *call) (merge.Value, error) {
	t := c.topics[0]
	if t == nil {
		return nil, commands.ErrDeadLettersToTopic
	}
	if err := commands.CheckOnTopic(t.Spec, c.cmd, c.args); err != nil {
		return nil, err
	}
	if len(c.topics) == 1 || c.topics[1] != nil && c.topics[1].SameLayout(t.Spec) {
		return change(c, c.args)
	}
	deadLetters := namesOf(c)[1].key
	p := c.command(nil, "exists", deadLetters)
	p.req.Note = topic.Note{}.Encode()
	switch exists, err := c.one(p); {
	case err != nil:
		return nil, err
	case exists.Int() > 0:
		if err := createLike(c, t, deadLetters); err != nil {
			return nil, err
		}
	}
	edit, err := editDefinition(c, t, c.args)
	if err != nil {
		return nil, err
	}
	// A rejected change must create no topic, and a shard moves its parked jobs as soon as it has the settings.
	notCreated := createLike(c, t, deadLetters)
	reply, err := spread(c, t, edit, commands.GroupOfChange(c.args))
	if err == nil && notCreated != nil {
		return nil, uncertain("the settings are stored, but the dead-letter topic was not created", notCreated)
	}
	return reply, err
}

// swapDatabases asks all partitions first, because those without a part of the topic would swap.
func swapDatabases(c *call) (merge.Value, error) {
	var parts []*part
	for _, arg := range c.args[1:] {
		if db, _ := commands.ParseInt(arg); db >= 0 && db < keyspace.MaxDatabases && !bytes.Equal(c.args[1], c.args[2]) {
			end, err := c.router.node.BeginSwap(int(db))
			if err != nil {
				return nil, err
			}
			defer end()
			p := c.command(nil, commands.TopicCount)
			p.req.DB = int(db)
			parts = append(parts, p)
		}
	}
	replies, err := c.all(parts...)
	switch {
	case err != nil:
		return nil, err
	case merge.Sum(replies).Int() > 0:
		return nil, commands.ErrSwapWithTopic
	}
	return runUnchanged(c)
}

// restoreShard runs XQ.RESTORE on the shard that has the slot of the source.
func restoreShard(c *call) (merge.Value, error) {
	t, slot := c.topics[0], keyspace.Slot(c.args[2])
	if t == nil || t.Slot(t.ShardOfSlot(slot)) != slot || len(c.args) > 4 {
		return nil, errRestoreOnTopic
	}
	return c.one(c.command(t, commands.ShardRestore, t.keys[t.ShardOfSlot(slot)], c.args[2:]))
}

var errRestoreOnTopic = errors.New("WRONGTYPE XQ.RESTORE is not supported on a topic, except without REPLACE, and from a source with the hash tag of a shard")
