package redisimport

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/backup/merged"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/streams"
)

// Below feature level 5, a topic accepts no IDs but its own, so its entries are added again.

func (c *topicCopy) putEntries() error {
	idempotent := map[streams.ID]call{}
	for _, r := range c.IdempotentIDs(time.Now().UnixMilli()) {
		idempotent[r.Entry] = call{"IDMP", r.Producer, r.ID}
	}
	clear(c.extents)
	var states []*groups.Group
	for _, g := range c.groups {
		states = append(states, g.State)
	}
	entries, omitted := merged.WithoutOrphans(c.Entries, slices.Collect(c.Shards)...)
	c.omitted = omitted
	for id, fields := range entries {
		if err := c.placeGroups(func(last streams.ID) bool { return last.Less(id) }); err != nil {
			return err
		}
		add := slices.Concat(call{"XADD", c.Name, "NOMKSTREAM"}, idempotent[id], call{"*"}, toAny(fields))
		var size extent
		size.add(fields, ackedByAll(states, id))
		if err := c.node.send(add, c.record(id, size)); err != nil {
			return err
		}
	}
	if err := c.placeGroups(func(streams.ID) bool { return true }); err != nil {
		return err
	}
	length, err := c.node.do("XLEN", c.Name).Uint64()
	if err == nil && length != c.Len()-omitted { // the groups might skip that client's entries
		return errors.New("another client has changed it during the import")
	}
	if c.extents != nil { // a node reports only the bytes of all shards together
		total := c.node.narrow(extent{Bytes: math.MaxInt64}, c.Name)
		for i := range c.extents {
			c.extents[i].Bytes = min(c.extents[i].Bytes, total.Bytes)
		}
	}
	return err
}

// placeGroups gives the topic's current end to each group whose position has been passed. It uses a read by ID, after which all shards
// assign higher IDs.
func (c *topicCopy) placeGroups(passed func(last streams.ID) bool) error {
	for len(c.starts) < len(c.groups) && passed(c.groups[len(c.starts)].State.LastID()) {
		newest, err := c.node.do("XREVRANGE", c.Name, "+", "-", "COUNT", 1).Slice()
		entry := []any{"0"}
		if len(newest) > 0 {
			entry, err = redisconn.Value(newest[0]).Slice()
		}
		if err != nil {
			return err
		}
		c.starts = append(c.starts, entry[0])
	}
	return nil
}

// record returns the reply handler for the XADD of an entry.
func (c *topicCopy) record(id streams.ID, size extent) handler {
	pending := slices.ContainsFunc(c.groups, func(g merged.Group) bool {
		_, pending := g.State.Get(id)
		return pending
	})
	return func(reply any, err error) error {
		if err != nil {
			return err
		}
		text, err := redisconn.Value(reply).Text()
		if pending {
			c.newIDs[id] = text
		}
		if newID, ok := streams.ParseID([]byte(text), 0); ok && c.extents != nil {
			shard := &c.extents[c.Config.ShardOfID(newID)]
			*shard = extent{shard.Entries + size.Entries, shard.Bytes + size.Bytes, shard.HasAcked || size.HasAcked}
		}
		return err
	}
}

// configure creates the groups, the scheduled entries, and last the retention, which depends on the groups.
func (c *topicCopy) configure() error {
	for i, g := range c.groups {
		create := []call{{"XGROUP", "CREATE", c.Name, g.Name, c.starts[i]}}
		if err := c.do(slices.Concat(create, c.consumersOf(g), c.pauseOf(g))...); err != nil {
			return err
		}
		if err := c.setPolicy(g); err != nil {
			return err
		}
		if err := c.do(c.parkedOf(g)...); err != nil {
			return err
		}
	}
	var calls []call
	for _, e := range c.Scheduled() {
		timing := xq.Timing{AtMs: e.At}
		if e.Cron != nil {
			timing = xq.Timing{Cron: e.Cron.Rule, Zone: &e.Cron.Zone, FromMs: &e.At}
		}
		if e.Every != 0 {
			timing.EveryMs = &e.Every
		}
		calls = append(calls, xq.ScheduleCommand(c.Name, e.Name, timing, toAny(e.Fields)))
	}
	return c.do(append(calls, c.retention())...)
}

// consumersOf returns the commands that create the consumers of a group and its pending entries.
func (c *topicCopy) consumersOf(g merged.Group) (calls []call) {
	g.State.EachConsumer(func(id groups.ConsumerID) bool {
		calls = append(calls, call{"XGROUP", "CREATECONSUMER", c.Name, g.Name, g.State.Name(id)})
		return true
	})
	g.State.Ascend(streams.ID{}, func(p groups.Pending) bool {
		switch id, exists := c.newIDs[p.ID]; {
		case !exists: // the entry was deleted
		case p.Owner == groups.NoOwner:
			calls = append(calls, call{"XNACK", c.Name, g.Name, "FAIL", "IDS", 1, id, "RETRYCOUNT", p.Count, "FORCE"})
		default:
			calls = append(calls, call{"XCLAIM", c.Name, g.Name, g.State.Name(p.Owner), 0, id, "TIME", p.Time, "RETRYCOUNT", p.Count, "FORCE", "JUSTID"})
		}
		return true
	})
	return calls
}

// parkedOf returns the commands that park a group's jobs again. They need the group's settings.
func (c *topicCopy) parkedOf(g merged.Group) (calls []call) {
	g.State.Ascend(streams.ID{}, func(p groups.Pending) bool {
		if id, exists := c.newIDs[p.ID]; exists && p.Parked() {
			calls = append(calls, call{"XNACK", c.Name, g.Name, "FATAL", "IDS", 1, id})
		}
		return true
	})
	return calls
}
