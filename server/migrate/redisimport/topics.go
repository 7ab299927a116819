package redisimport

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/backup/merged"
	"github.com/millrace-io/millrace/streams"
)

func isTopicError(err error) bool {
	return strings.Contains(err.Error(), "is not supported on a topic")
}

// keyError describes why the node has rejected a plain key.
func keyError(name string, err error) error {
	if isTopicError(err) {
		return fmt.Errorf("key %.200q is a topic on the node, and cannot be replaced by a plain key: exclude it with --match, or first DEL the topic with all its entries", name)
	}
	return fmt.Errorf("key %.200q: %w", name, err)
}

// PutTopics recreates the topics of a backup, and describes each to report. The entries get new IDs, because a topic accepts no others.
func (l *Loader) PutTopics(topics []*merged.Topic, report io.Writer) (err error) {
	defer streams.Catch(&err)
	if err := l.wait(); err != nil {
		return err
	}
	var copies []*topicCopy
	for _, t := range topics {
		skip, err := l.keepsExisting(t.Database, t.Name)
		if err != nil {
			return err
		}
		if !skip {
			copies = append(copies, newTopicCopy(l, t))
		}
	}
	// All entries precede all settings, because DEADLETTER creates and fills another topic.
	for _, step := range []func(*topicCopy) error{(*topicCopy).create, (*topicCopy).putEntries, (*topicCopy).configure} {
		for _, c := range copies {
			if err := c.run(step); err != nil {
				return fmt.Errorf("topic %.200q: %w; the imported topics may lack entries and settings: fix the cause, "+
					"and repeat the import with --replace to overwrite them", c.Name, err)
			}
		}
	}
	for _, c := range copies {
		c.describe(report)
		err = errors.Join(err, l.counting(c.Name)(nil, nil), c.rejected)
	}
	return err
}

// topicCopy is a topic that is being recreated on the node.
type topicCopy struct {
	*merged.Topic
	node   *Loader
	groups []merged.Group        // in order of last-delivered ID
	starts []any                 // the new last-delivered IDs of the groups that the copy has passed
	newIDs map[streams.ID]string // of the pending entries; the reply handlers own it while entries are in flight

	rejected error // group settings that the node has rejected
}

func newTopicCopy(l *Loader, t *merged.Topic) *topicCopy {
	c := &topicCopy{Topic: t, node: l, groups: t.Groups(), newIDs: map[streams.ID]string{}}
	slices.SortStableFunc(c.groups, func(a, b merged.Group) int { return a.State.LastID().Compare(b.State.LastID()) })
	return c
}

func (c *topicCopy) run(step func(*topicCopy) error) error {
	if err := c.node.use(c.Database); err != nil {
		return err
	}
	return step(c)
}

// do runs commands, and waits for their replies.
func (c *topicCopy) do(calls ...call) error {
	for _, one := range calls {
		if err := c.node.send(one, nil); err != nil {
			return err
		}
	}
	return c.node.wait()
}

func (c *topicCopy) create() error {
	create := append(call{"XQ.TOPIC", c.Name}, toAny(commands.TopicOptions(c.Config.Spec))...)
	err := c.node.do(create...).Err() // a node without topics must fail before DEL
	if c.node.replace && (err == nil || hasCode(err, "WRONGTYPE", "ERR topic")) {
		err = c.do(call{"DEL", c.Name}, create)
	}
	if err != nil {
		return err
	}
	return c.do(call{"XCFGSET", c.Name, "IDMP-DURATION", c.Config.IDMP.Duration, "IDMP-MAXSIZE", c.Config.IDMP.MaxSize})
}

func (c *topicCopy) putEntries() error {
	idempotent := map[streams.ID]call{}
	for _, r := range c.IdempotentIDs(time.Now().UnixMilli()) {
		idempotent[r.Entry] = call{"IDMP", r.Producer, r.ID}
	}
	for id, fields := range c.Entries {
		if err := c.placeGroups(func(last streams.ID) bool { return last.Less(id) }); err != nil {
			return err
		}
		add := slices.Concat(call{"XADD", c.Name, "NOMKSTREAM"}, idempotent[id], call{"*"}, toAny(fields))
		if err := c.node.send(add, c.recordIfPending(id)); err != nil {
			return err
		}
	}
	if err := c.placeGroups(func(streams.ID) bool { return true }); err != nil {
		return err
	}
	length, err := c.node.do("XLEN", c.Name).Uint64()
	if err == nil && length != c.Len() { // the groups might skip that client's entries
		return errors.New("another client has changed it during the import")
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

// recordIfPending returns the reply handler for the XADD of an entry.
func (c *topicCopy) recordIfPending(id streams.ID) handler {
	for _, g := range c.groups {
		if _, pending := g.State.Get(id); pending {
			return func(reply any, err error) error {
				if err != nil {
					return err
				}
				c.newIDs[id], err = redisconn.Value(reply).Text()
				return err
			}
		}
	}
	return nil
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
		schedule := call{"XQ.SCHEDULE", c.Name, e.Name, "AT", e.At}
		if e.Every != 0 {
			schedule = append(schedule, "EVERY", e.Every)
		}
		calls = append(calls, slices.Concat(schedule, call{"*"}, toAny(e.Fields)))
	}
	if len(c.Config.Retention) > 0 {
		calls = append(calls, slices.Concat(call{"XQ.SET", c.Name}, toAny(c.Config.Retention), call{"PERSHARD"}))
	}
	return c.do(calls...)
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

func (c *topicCopy) pauseOf(g merged.Group) (calls []call) {
	switch left := g.Settings.PausedUntil - time.Now().UnixMilli(); {
	case g.Settings.PausedUntil == math.MaxInt64:
		calls = append(calls, call{"XQ.PAUSE", c.Name, g.Name})
	case left > 0:
		calls = append(calls, call{"XQ.PAUSE", c.Name, g.Name, left})
	}
	return calls
}

// setPolicy applies a group's settings. If another key has the name of its dead-letter topic, it pauses the group instead, which must not
// deliver without its rules, and lets the import continue.
func (c *topicCopy) setPolicy(g merged.Group) error {
	if len(g.Settings.Policy) == 0 {
		return nil
	}
	err := c.node.do(slices.Concat(call{"XQ.SET", c.Name, "GROUP", g.Name}, toAny(g.Settings.Policy), call{"PERSHARD"})...).Err()
	if !hasCode(err, "WRONGTYPE", "ERR topic") {
		return err
	}
	c.rejected = errors.Join(c.rejected, fmt.Errorf("group %.200q of topic %.200q was imported paused, without its settings %q (%w): "+
		"run XQ.SET with another dead-letter topic, then XQ.RESUME", g.Name, c.Name, g.Settings.Policy, err))
	return c.do(call{"XQ.PAUSE", c.Name, g.Name})
}

func (c *topicCopy) describe(to io.Writer) {
	fmt.Fprintf(to, "Topic %.200q: %d entries, with new IDs.\n", c.Name, c.Len())
	for _, g := range c.groups {
		if g.Repeated > 0 {
			fmt.Fprintf(to, "  Group %.200q may deliver up to %d entries again.\n", g.Name, g.Repeated)
		}
	}
}
