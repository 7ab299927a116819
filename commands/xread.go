package commands

import (
	"errors"
	"math"
	"slices"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XREAD [COUNT n] [MAXCOUNT n] [MAXSIZE bytes] [BLOCK ms] STREAMS key [key ...] id [id
// ...]: the entries above an ID, from several streams at once.
// https://redis.io/docs/latest/commands/xread/
var xread = Parsed(Command{
	Name:    "xread",
	Syntax:  "XREAD [COUNT count] [MAXCOUNT count] [MAXSIZE bytes] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
	Summary: "Returns entries from one or more streams with IDs greater than those given. Can block until an entry is available.",
	Since:   "5.0.0", Group: "stream",
	Complexity: "O(M) with M being the number of entries returned.",
	History: [][2]string{
		{"7.4.0", "Added the `+` ID: the last entry."},
		{"8.10.0", "Added the `MAXCOUNT` and `MAXSIZE` options."},
	},
	Differences: readDifferences,
	Arguments: []Argument{
		CountArgument, maxCountArgument, maxSizeArgument,
		{Name: "milliseconds", Type: "integer", Token: "BLOCK", Optional: true},
		streamsArgument,
	},
	Arity: -4, Flags: ReadOnly | Blocking | MovableKeys,
	Categories: CatRead | CatStream | CatSlow | CatBlocking,
	Keys:       []KeySpec{{Flags: []string{"RO", "access"}, Keyword: "STREAMS", Begin: 1, Last: -1, Step: 1, Limit: 2}},
	FindKeys:   findReadKeys,
	Class:      Read,
	Entries:    EntryUse{Keeps: keepsAlways},
	Traits:     Probes,
	Spread:     spreadRead,
	MayBlock:   mayBlock,
	ranges:     rangesOfXRead,
}, parseXRead, runXRead, nil)

// readPosition is a stream and the ID after which to read.
type readPosition struct {
	s     *keyspace.StreamValue // nil if the key is missing
	after streams.ID
}

func parseXRead(args [][]byte) (o readOptions, err error) {
	err = o.parse(args, false)
	return o, err
}

func runXRead(c *Call, o readOptions) error {
	var few [8]readPosition
	list := few[:0]
	for i, key := range o.keys {
		s, err := c.Stream(key)
		if err != nil && !(c.Woken && errors.Is(err, keyspace.ErrWrongType)) {
			return err // a blocked command stays blocked if the key changes type
		}
		after, err := readAfter(o.ids[i], s)
		if err != nil {
			return err
		}
		list = append(list, readPosition{s, after})
	}
	if c.Stops && c.Applying {
		if !slices.ContainsFunc(list, func(p readPosition) bool { return p.more() }) {
			c.Wait = o.wait(c.DBIndex)
		}
		return nil
	}
	for i := range list {
		if list[i].s == nil {
			c.miss(o.keys[i]) // a second keymiss event, because Redis looks up each key twice: to resolve the ID, and to read
		}
	}
	if served, err := readStreams(c, &o, list); served || err != nil {
		return err
	}
	if !o.block || c.InExec {
		c.Out = wire.AppendNullArray(c.Out, c.Proto)
		return nil
	}
	c.Wait = o.wait(c.DBIndex)
	c.Wait.Shared = true
	c.Wait.Args = pinIDs(c.Args, o.firstID, list)
	return nil
}

// readAfter resolves an ID argument of XREAD to the ID after which to read. s is nil if the key is missing.
func readAfter(b []byte, s *keyspace.StreamValue) (streams.ID, error) {
	if len(b) != 1 {
		return parseID(b)
	}
	switch b[0] {
	case '$':
		if s == nil {
			return streams.ID{}, nil
		}
		return s.LastID(), nil
	case '+':
		// Use the last live entry, not the last ID. Redis 7.4.0 used the last ID, and found nothing after an XDEL of the last entry
		// (redis#13388).
		return beforeLast(s), nil
	case '>':
		return streams.ID{}, errNewIDInRead
	}
	return parseID(b)
}

// beforeLast returns the ID just before the last entry. For an empty stream it returns 0-0, so that the next entry added is read.
func beforeLast(s *keyspace.StreamValue) streams.ID {
	if s == nil {
		return streams.ID{}
	}
	last, ok := s.LastEntryID()
	if !ok {
		return streams.ID{}
	}
	before, _ := last.Prev() // cannot underflow, because no entry has the ID 0-0
	return before
}

// readStreams appends the entries of the streams in list. It returns false when there are
// none, and leaves c.Out unchanged.
func readStreams(c *Call, o *readOptions, list []readPosition) (bool, error) {
	if c.parts.send != nil && !o.bounded() {
		return sendStreams(c, o, list), nil
	}
	r := openReadReply(c, o)
	if err := r.budget.allowCold(c, o, list); err != nil {
		return false, err
	}
	for i := range list {
		if !list[i].more() {
			continue
		}
		if !r.budget.stream(c, o.keys[i], o.limit) {
			break
		}
		r.stream(c, o.keys[i])
		cur := list[i].entries()
		if err := appendEntries(c, &cur, o.limit, &r.budget); err != nil {
			return false, err
		}
	}
	return r.close(c), nil
}

// allowCold lets an XREAD return all cold entries. If no reply can hold them, a script fails, and a
// client gets a page.
func (b *readBudget) allowCold(c *Call, o *readOptions, list []readPosition) error {
	if c.HoldsPartition() {
		b.cold = math.MaxInt // a long reply is built again on a view
		return nil
	}
	bytes := int64(0)
	for _, p := range list {
		bytes += o.rangeAfter(p.after).coldSize(p.s, entryFraming)
	}
	if c.BelowLevel(feature.ColdLimits) || bytes > maxColdReply && !c.inScript {
		return nil
	}
	b.cold = math.MaxInt
	if o.bounded() && len(list) > 1 {
		return nil // the estimate has applied MAXCOUNT to each stream
	}
	return reserveColdReply(c, bytes)
}

// sendStreams is readStreams for a reply that may be sent in parts.
func sendStreams(c *Call, o *readOptions, list []readPosition) bool {
	n := 0
	for i := range list {
		if list[i].more() {
			n++
		}
	}
	if n == 0 {
		return false
	}
	var r readReply
	if c.Proto == wire.RESP2 {
		c.Out = wire.AppendArray(c.Out, n)
	} else {
		c.Out = wire.AppendMap(c.Out, c.Proto, n)
	}
	for i := range list {
		if list[i].more() {
			r.stream(c, o.keys[i])
			cur := list[i].entries()
			if !c.sendEntries(&cur, o.limit) {
				break
			}
		}
	}
	return true
}

// more reports whether the stream has entries to read.
func (p *readPosition) more() bool {
	if p.s == nil {
		return false
	}
	last, some := p.s.LastEntryID()
	return some && p.after.Less(last)
}

// entries returns a cursor over the entries to read. It may be called only if more returned true.
func (p *readPosition) entries() streams.Cursor {
	from, _ := p.after.Next() // cannot overflow, because more found a higher ID
	return p.s.Range(from, streams.MaxID)
}

// wait returns the Wait that blocks the command on all of its keys.
func (o *readOptions) wait(db int) *blocking.Wait {
	w := &blocking.Wait{Timeout: o.timeout, Keys: make([]blocking.Key, len(o.keys))}
	for i, key := range o.keys {
		w.Keys[i] = blocking.Key{DB: db, Name: string(key)}
	}
	return w
}

// pinIDs returns the arguments with which to retry a blocked command, with '$' and '+' replaced by the IDs that they resolved to when
// it blocked. It returns nil if args has no such IDs.
func pinIDs(args [][]byte, firstID int, list []readPosition) [][]byte {
	var pinned [][]byte
	for i := range list {
		if id := args[firstID+i]; len(id) != 1 || id[0] != '$' && id[0] != '+' {
			continue
		}
		if pinned == nil {
			pinned = append([][]byte(nil), args...)
		}
		pinned[firstID+i] = list[i].after.AppendText(nil)
	}
	return pinned
}

// readReply is the outer level of an XREAD's reply. It has only streams with entries: an
// array of pairs in RESP2, a map in RESP3.
type readReply struct {
	header
	streams    int64
	budget     readBudget
	isolated   bool // it has a decisive attempt, so no other shard may add entries
	unfinished bool // a step of delivery rules has ended before its work
}

func openReadReply(c *Call, o *readOptions) readReply {
	h := openHeader(&c.Out, 1)
	c.measureReply = o.maxSize != unlimited
	return readReply{header: h, budget: readBudget{count: o.maxCount, size: o.maxSize, cold: maxColdPage, start: len(c.Out)}}
}

// stream begins the next stream. The caller must append its entries.
func (r *readReply) stream(c *Call, key []byte) {
	r.streams++
	if c.Proto == wire.RESP2 {
		c.Out = wire.AppendArray(c.Out, 2)
	}
	c.Out = wire.AppendBulk(c.Out, key)
}

// close ends the reply. It returns false when no stream had entries.
func (r *readReply) close(c *Call) bool {
	if r.streams == 0 {
		c.Out = c.Out[:r.at]
		return false
	}
	kind := byte('*')
	if c.Proto == wire.RESP3 {
		kind = '%'
	}
	r.header.close(&c.Out, kind, r.streams)
	return true
}
