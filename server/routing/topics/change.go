package topics

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
)

// change runs a command on the definition of the call's first topic, and answers once all shards have the result.
func change(c *call, args [][]byte) ([]byte, error) {
	t := c.topics[0]
	reply, err := c.one(c.command(t, commands.TopicChange, t.key, args))
	if err != nil && !failureOf(err).hasCode("BUSYGROUP") { // after BUSYGROUP, too, a client expects the group to exist
		return nil, err
	}
	return reply, cmp.Or(settle(c, t.name), err)
}

// settle brings a change that is in the definition to the shards.
func settle(c *call, n name) error {
	config, err := reconcile(c, n, false)
	if err != nil {
		return uncertain("the change is stored, but has not reached all shards yet: the cluster will finish it", err)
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
func create(c *call) ([]byte, error) {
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
	_, err := reconcile(c, name{t.db, key}, false)
	return err
}

// placeGroup runs XGROUP CREATE and XGROUP SETID. All shards start at the same ID.
func placeGroup(c *call) ([]byte, error) {
	const idAt = 4
	t, args := c.topics[0], slices.Clone(c.args)
	if err := commands.CheckOnTopic(t.Spec, c.cmd, args); err != nil {
		return nil, err
	}
	if string(args[idAt]) == "$" {
		if c.cmd.Name == "create" && hasGroup(c, t, args[3]) {
			return nil, cmp.Or(settle(c, t.name), commands.ErrBusyGroup)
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
	configs, err := lookUp(c, t.name)
	return err == nil && configs[0] != nil && slices.ContainsFunc(configs[0].Groups, func(g topic.GroupVersions) bool { return g.Name == string(group) })
}

// configure runs XQ.SET and XQ.ALTER.
func configure(c *call) ([]byte, error) {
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
	case numberOf(exists) > 0:
		if err := createLike(c, t, deadLetters); err != nil {
			return nil, err
		}
	}
	reply, err := change(c, c.args)
	if err != nil {
		return nil, err
	}
	if err := createLike(c, t, deadLetters); err != nil {
		return nil, uncertain("the settings are stored, but the dead-letter topic was not created", err)
	}
	return reply, nil
}

// deleteTopics deletes those keys of the call that are topics, and adds their number to deleted.
func deleteTopics(c *call, deleted int64) ([]byte, error) {
	names := namesOf(c)
	configs, err := lookUp(c, names...)
	for i := 0; err == nil && i < len(names); i++ {
		if configs[i] == nil {
			continue
		}
		var reply []byte
		reply, err = c.one(c.command(newResolved(names[i], configs[i].Spec), commands.TopicDelete, names[i].key))
		if err == nil {
			deleted += int64(numberOf(reply))
			err = settle(c, names[i])
		}
	}
	if err != nil && deleted > 0 && len(names) > 1 {
		err = uncertain("only some of the keys may have been deleted", err)
	}
	return wire.AppendInt(nil, deleted), err
}

// swapDatabases asks all partitions first, because those without a part of the topic would swap.
func swapDatabases(c *call) ([]byte, error) {
	var parts []*part
	for _, arg := range c.args[1:] {
		if db, _ := commands.ParseInt(arg); db >= 0 && db < keyspace.MaxDatabases && !bytes.Equal(c.args[1], c.args[2]) {
			p := c.command(nil, commands.TopicCount)
			p.req.DB = int(db)
			parts = append(parts, p)
		}
	}
	replies, err := c.all(parts...)
	switch {
	case err != nil:
		return nil, err
	case numberOf(sum(replies)) > 0:
		return nil, commands.ErrSwapWithTopic
	}
	return runUnchanged(c)
}
