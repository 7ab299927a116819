package commands

import (
	"bytes"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XREADGROUP GROUP group consumer [COUNT n] [MAXCOUNT n] [MAXSIZE bytes] [BLOCK ms] [CLAIM
// min-idle-time] [NOACK] [TYPES n type...] STREAMS key [key ...] id [id ...]: delivers new entries to a
// consumer, or returns those that it has not acknowledged.
// https://redis.io/docs/latest/commands/xreadgroup/
var xreadgroup = Parsed(Command{
	Name:    "xreadgroup",
	Syntax:  "XREADGROUP GROUP group consumer [COUNT count] [MAXCOUNT count] [MAXSIZE bytes] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] [TYPES count type [type ...]] STREAMS key [key ...] id [id ...]",
	Summary: "Delivers new entries to a consumer in a group, or returns its pending entries. Can block until an entry is available.",
	Since:   "5.0.0", Group: "stream",
	Complexity: "For each stream mentioned: O(M) with M being the number of elements returned.",
	History: [][2]string{
		{"8.4.0", "Added the `CLAIM` option."},
		{"8.10.0", "Added the `MAXCOUNT` and `MAXSIZE` options."},
	},
	// With CLAIM, each entry of a stream that is read with > has four elements, even if the command reads pending entries from an
	// earlier key. Clients that block with CLAIM on the same streams and idle time are woken one at a time, in FIFO order. While
	// nothing is pending, they poll at most every 10 ms.
	Differences: readDifferences + " In a work queue, `TYPES` [selects jobs by their type](../build/delivery-rules.md#job-types). Redis has no such option.",
	Forms:       []Form{{Name: "XREADGROUP with TYPES", Level: feature.JobTypes, Is: hasTypes}},
	FormerCheck: checkFormerRead,
	Arguments: []Argument{
		{Name: "group-block", Type: "block", Token: "GROUP", Args: []Argument{groupArgument, {Name: "consumer", Type: "string"}}},
		CountArgument, maxCountArgument, maxSizeArgument,
		{Name: "milliseconds", Type: "integer", Token: "BLOCK", Optional: true},
		{Name: "min-idle-time", Type: "integer", Token: "CLAIM", Optional: true, Since: "8.4.0"},
		{Name: "noack", Type: "pure-token", Token: "NOACK", Optional: true},
		{Name: "types-block", Type: "block", Token: "TYPES", Optional: true, Args: []Argument{
			{Name: "numtypes", Type: "integer"}, {Name: "type", Type: "string", Multiple: true},
		}},
		streamsArgument,
	},
	Arity: -7, Flags: Write | Blocking | MovableKeys,
	Categories: CatWrite | CatStream | CatSlow | CatBlocking,
	Keys:       []KeySpec{{Flags: []string{"RO", "access"}, Keyword: "STREAMS", Begin: 4, Last: -1, Step: 1, Limit: 2}},
	FindKeys:   findReadKeys,
	Class:      Log,
	Traits:     Delivers,
	Entries:    EntryUse{Depends: OnGroups, Transfer: NoTransfer},
	stores:     consumerOfRead,
	Prefetch:   prefetchXReadGroup,
	Spread:     spreadGroup,
	MayBlock:   mayBlock,
}, parseXReadGroup, runXReadGroup, quietXReadGroup)

// groupPosition is a group and the position that a consumer reads from: new entries, or, if history is set, its own pending entries
// after an ID.
type groupPosition struct {
	key     []byte
	name    []byte // of the group
	s       *keyspace.StreamValue
	g       *groups.Group
	history bool
	after   streams.ID
}

// hasNew reports whether the stream has an entry after the group's last-delivered ID.
func (p *groupPosition) hasNew() bool {
	last, any := p.s.LastEntryID()
	return any && p.g.LastID().Less(last)
}

func parseXReadGroup(args [][]byte) (o readOptions, err error) {
	err = o.parse(args, true)
	return o, err
}

func runXReadGroup(c *Call, o readOptions) error {
	var few [8]groupPosition
	list := few[:0]
	for i, key := range o.keys {
		p, err := positionOf(c, &o, key, o.ids[i])
		if err != nil {
			return err
		}
		if err := o.checkTypes(c, p.g.Policy()); err != nil {
			return err
		}
		if c.Level >= feature.Spans && !p.history && isAssigned(p.s, p.g) {
			return ErrNeedsSpans
		}
		list = append(list, p)
	}
	if gaps := c.gaps(); gaps != nil {
		gaps.stopReads(c, &o, list)
	}
	r := readGroups(c, &o, list)
	if !r.close(c) && blockOrReplyNull(c, &o, r.unfinished) {
		waitForPending(c, &o, list, engineOf)
	}
	return nil
}

// blockOrReplyNull ends a read that has found nothing, and reports whether it blocks.
func blockOrReplyNull(c *Call, o *readOptions, unfinished bool) bool {
	if !o.block && !unfinished || c.InExec && !c.Detaches {
		c.Out = wire.AppendNullArray(c.Out, c.Proto)
		return false
	}
	c.Wait = o.wait(c.DBIndex)
	c.Wait.Group, c.Wait.Unfinished = string(o.group), !o.block
	c.Wait.Types = blocking.NewTypeSet(o.types)
	if unfinished {
		c.Wait.Claim, c.Wait.PollAt, c.Wait.Continues = true, atOnce, true
	}
	if c.Wait.Unfinished { // a session reuses the arguments of a command without BLOCK, while a poll may still read them
		for _, arg := range c.Args {
			c.Wait.Args = append(c.Wait.Args, bytes.Clone(arg))
		}
	}
	return true
}

func positionOf(c *Call, o *readOptions, key, id []byte) (p groupPosition, err error) {
	p.key, p.name = key, o.group
	if _, p.s, err = c.streamOrMiss(key); err != nil {
		return p, err
	}
	p.g = c.groupToChange(p.s, o.group)
	if p.g == nil {
		return p, noGroupToRead(key, o.group)
	}
	p.after, p.history, err = parseGroupID(id)
	return p, err
}

// parseGroupID parses an ID argument of XREADGROUP: '>' for new entries, or an ID for the consumer's own pending entries after it
// (history). As in Redis the highest ID means the same as '>'.
func parseGroupID(b []byte) (after streams.ID, history bool, err error) {
	if len(b) == 1 {
		switch b[0] {
		case '>':
			return after, false, nil
		case '$':
			return after, false, errDollarInGroup
		case '+':
			return after, false, errPlusInGroup
		}
	}
	after, err = parseID(b)
	return after, after != streams.MaxID, err
}

// readGroups reads the streams of list in order. The caller must close the reply.
func readGroups(c *Call, o *readOptions, list []groupPosition) readReply {
	r := openReadReply(c, o)
	for i := range list {
		p := &list[i]
		r.budget.cold = maxColdPage
		if p.history {
			r.budget.cold = coldLimit(c)
		}
		if c.packs.replyBytes >= r.budget.cold {
			continue // a later stream may have the higher limit
		}
		if !r.budget.stream(c, o.keys[i], o.limit) {
			break // the other streams are not touched
		}
		if p.history && c.Applying && mayHaveStaleRead(p.g, o.consumer) {
			p.g.Rules().Reconnected(c.Now)
		}
		switch {
		case p.history:
			r.stream(c, p.key)
			readHistory(c, &r, p, seeConsumer(c, p.g, p.key, o.group, o.consumer), o.limit)
		case c.Applying && !c.gaps().isStopped(c, p):
			r = engineOf(*p).deliver(c, *o, *p, r)
		default:
			seeConsumer(c, p.g, p.key, o.group, o.consumer)
		}
	}
	return r
}

// mayHaveStaleRead reports whether a consumer may have read on an earlier connection: it exists, or
// it may be an owner that was deleted.
func mayHaveStaleRead(g *groups.Group, consumer []byte) bool {
	_, known := g.Consumer(consumer)
	return known || g.Tally().Epoch > 0 && g.Rules().Owner() == groups.NoOwner
}

// seeConsumer returns the named consumer, creating it if needed, and records that it was seen now. A read must not modify the group,
// so it buffers the time instead; see noteSeen.
func seeConsumer(c *Call, g *groups.Group, key, group, name []byte) groups.ConsumerID {
	id, ok := g.Consumer(name)
	switch {
	case !c.Applying:
		logged := c.Now
		if ok {
			logged = g.SeenTime(id)
		}
		if idle := g.Policy().LongestAway(); !c.Woken || idle > 0 { // the retry of a blocked read counts as activity only if the group has an idle timeout
			c.noteSeen(key, group, name, logged, idle)
		}
	case !ok:
		c.Notify(EventStream, consumerCreated, key)
		return g.CreateConsumer(name, c.Now)
	default:
		g.Touch(id, c.Now)
		g.Rules().Renew(id, c.Now)
	}
	return id
}

// quietXReadGroup reports whether the command is a no-op: an existing consumer asks only for new entries and there are none, or the
// command will fail.
func quietXReadGroup(c *Call, o readOptions) bool {
	quiet := true
	for i, key := range o.keys {
		s, g, known := c.quietGroup(key, o.group)
		if !known {
			return false
		}
		if g == nil {
			return true
		}
		_, history, err := parseGroupID(o.ids[i])
		if err != nil || o.checkTypes(c, g.Policy()) != nil {
			return true
		}
		_, ok := g.Consumer(o.consumer)
		p := groupPosition{key: key, name: o.group, s: s, g: g}
		if !ok || history || engineOf(p).hasWork(c, o, p) {
			quiet = false // keep checking, because an error for a later key still makes the command a no-op
		}
	}
	return quiet
}
