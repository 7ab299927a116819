package redisimport

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/server/backup/merged"
	"github.com/millrace-io/millrace/server/xq"
)

// keyError describes why the node has rejected a plain key.
func keyError(name string, err error) error {
	if errcode.Is(err, errcode.NotOnTopic) {
		return replacesTopicError(name)
	}
	return fmt.Errorf("key %.200q: %w", name, err)
}

func replacesTopicError(name string) error {
	return fmt.Errorf("key %.200q is a topic on the node, and cannot be replaced by a plain key: exclude it with --match, or first DEL the topic with all its entries", name)
}

// stageTopics writes the entries of the topics to staging keys.
func (l *Loader) stageTopics(topics []*merged.Topic) (copies []*topicCopy, err error) {
	for _, t := range queuesFirst(topics) {
		skip, err := l.keepsTopic(t)
		if err != nil {
			return nil, err
		}
		if skip {
			continue
		}
		c := newTopicCopy(l, t)
		copies = append(copies, c)
		for s := range t.Shards {
			if err := c.stageShard(s); err != nil {
				return nil, err
			}
		}
	}
	return copies, nil
}

// stagingPrefix returns the start of the name of a shard's staging key.
func stagingPrefix(t *merged.Topic, shard int) string {
	if strings.Contains(t.Name, "{") {
		return "{" + hashslot.TagOf(t.Config.Slot(shard)) + "}" + t.Name
	}
	return t.Name
}

// deadLetterTopics returns the names of a topic's dead-letter topics.
func deadLetterTopics(t *merged.Topic) (names []string) {
	for shard := range t.Shards {
		shard.EachGroup(func(_ string, g *groups.Group) bool {
			if name := g.Policy().DeadLetters; name != "" && !slices.Contains(names, name) {
				names = append(names, name)
			}
			return true
		})
	}
	return names
}

// commitTopics recreates staged topics, and describes each to report.
func (l *Loader) commitTopics(copies []*topicCopy, report io.Writer) (err error) {
	if err := l.wait(); err != nil {
		return err
	}
	for i, step := range []func(*topicCopy) error{(*topicCopy).create, (*topicCopy).restore} {
		// A dead-letter topic can be replaced only after its queue, and must be filled before it.
		if i > 0 {
			slices.Reverse(copies)
		}
		for _, c := range copies {
			if err := c.run(step); err != nil {
				return fmt.Errorf("topic %.200q: %w; the imported topics may lack entries and settings: fix the cause, "+
					"and repeat the import with --replace to overwrite them", c.Name, err)
			}
		}
	}
	for _, c := range copies {
		fmt.Fprintf(report, "Topic %.200q: %d entries.\n", c.Name, c.Len())
		err = errors.Join(err, l.counting(c.Name)(nil, nil), c.rejected)
	}
	return err
}

// keepsTopic is like keepsExisting, but ignores the empty topic that DEL leaves for dead letters.
func (l *Loader) keepsTopic(t *merged.Topic) (bool, error) {
	if err := l.use(t.Database); err != nil {
		return false, err
	}
	info, err := l.xq().Info(t.Name)
	if err == nil && hasLayoutOf(xq.SpecOf(info.Layout), t) && len(info.Groups) == 0 && info.Length+info.Scheduled == 0 {
		return false, nil
	}
	return l.keepsExisting(t.Database, t.Name)
}

// hasLayoutOf reports whether a topic on the node has the SHARDS and KEY of t.
func hasLayoutOf(live topic.Spec, t *merged.Topic) bool {
	return live.Shards == t.Config.Shards && live.Key == t.Config.Key
}

// queuesFirst returns the topics so that each precedes its dead-letter topics.
func queuesFirst(topics []*merged.Topic) (sorted []*merged.Topic) {
	unsorted := map[dbKey]*merged.Topic{}
	for _, t := range topics {
		unsorted[dbKey{t.Database, t.Name}] = t
	}
	var visit func(dbKey)
	visit = func(key dbKey) {
		t := unsorted[key]
		if t == nil {
			return
		}
		delete(unsorted, key)
		for _, name := range deadLetterTopics(t) {
			visit(dbKey{t.Database, name})
		}
		sorted = append(sorted, t)
	}
	for _, t := range topics {
		visit(dbKey{t.Database, t.Name})
	}
	slices.Reverse(sorted)
	return sorted
}

// topicCopy is a topic that is being recreated on the node.
type topicCopy struct {
	*merged.Topic
	node   *Loader
	staged []stagedShard
	groups []merged.Group

	extents  []extent // the size of each shard on the node, if the topic has a size limit
	rejected error    // group settings that the node has rejected
}

// stagedShard holds the arguments of a shard's XQ.RESTORE.
type stagedShard struct {
	*stagedKey
	dump []byte
}

func newTopicCopy(l *Loader, t *merged.Topic) *topicCopy {
	c := &topicCopy{Topic: t, node: l, groups: t.Groups()}
	if trimsBySize(retentionIn(t.Config.Retention)) {
		c.extents = make([]extent, t.Config.Shards)
	}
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
	if c.node.replace && (err == nil || hasCode(err, errcode.WrongType, errcode.TopicExists)) {
		err = c.do(call{"DEL", c.Name}, create)
	}
	if err != nil {
		return err
	}
	return c.do(call{"XCFGSET", c.Name, "IDMP-DURATION", c.Config.IDMP.Duration, "IDMP-MAXSIZE", c.Config.IDMP.MaxSize})
}

// restore configures the empty topic, and then replaces each shard at once.
func (c *topicCopy) restore() error {
	for _, g := range c.groups {
		create := []call{{"XGROUP", "CREATE", c.Name, g.Name, g.Settings.Start.String()}}
		if err := c.do(append(create, c.pauseOf(g)...)...); err != nil {
			return err
		}
		if err := c.setPolicy(g); err != nil {
			return err
		}
	}
	if err := c.do(c.retention()); err != nil {
		return err
	}
	for _, s := range c.staged {
		if err := c.do(call{"XQ.RESTORE", c.Name, s.staging, s.dump}); err != nil {
			return err
		}
		s.release()
	}
	version := c.Config.Version
	for s := range c.Shards {
		version = min(version, s.Shard().Version)
	}
	calls := []call{{"XREVRANGE", c.Name, "+", "-", "COUNT", 1}} // raises the floors
	for i, g := range c.Config.Groups {
		if g.Moved > version { // the backup was taken during that change
			calls = append(calls, call{"XGROUP", "SETID", c.Name, g.Name, c.Config.Settings[i].Start.String()})
		}
	}
	return c.do(calls...)
}

func (c *topicCopy) stageShard(s *keyspace.StreamValue) error {
	number := s.Shard().Number
	staged, err := c.node.stageInSlot(c.Database, stagingPrefix(c.Topic, number), c.Config.Slot(number))
	if err != nil {
		return err
	}
	k := &largeKey{Name: c.Name}
	k.describeStream(s)
	c.staged = append(c.staged, stagedShard{staged, k.Value})
	err = staged.fillStream(k, func(add func([][]byte) error) error { return eachEntryOf(s, add) })
	if err == nil && c.extents != nil {
		c.extents[number] = c.node.narrow(maxExtent(s), staged.staging)
	}
	return err
}

func (c *topicCopy) retention() call {
	return c.node.retention(c.Name, append(slices.Clip(c.Config.Retention), "PERSHARD"), c.extents...)
}

func (c *topicCopy) pauseOf(g merged.Group) []call {
	return pauseUntil(c.Name, g.Name, g.Settings.PausedUntil)
}

// setPolicy applies a group's settings. If another key has the name of its dead-letter topic, it pauses the group instead, which must not
// deliver without its rules, and lets the import continue.
func (c *topicCopy) setPolicy(g merged.Group) error {
	if len(g.Settings.Policy) == 0 {
		return nil
	}
	err := c.node.do(slices.Concat(call{"XQ.SET", c.Name, "GROUP", g.Name}, toAny(g.Settings.Policy), call{"PERSHARD"})...).Err()
	if !hasCode(err, errcode.WrongType, errcode.TopicExists) {
		return err
	}
	c.rejected = errors.Join(c.rejected, fmt.Errorf("group %.200q of topic %.200q was imported paused, without its settings %q (%w): "+
		"run XQ.SET with another dead-letter topic, then XQ.RESUME", g.Name, c.Name, g.Settings.Policy, err))
	return c.do(call{"XQ.PAUSE", c.Name, g.Name})
}
