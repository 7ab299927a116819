package commands

import (
	"bytes"
	"errors"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XQ.REDRIVE dead-key key group start end [COUNT n]: moves entries from a dead-letter stream back to the group where they failed.
var xqRedrive = Parsed(Command{
	Name: "xq.redrive", Syntax: "XQ.REDRIVE dead-key key group start end [COUNT count]",
	Summary: "Moves dead letters back to their consumer group. Returns the ID to resume from (`0-0` at the end) and the number moved.",
	Differences: "`COUNT` defaults to 100; the maximum is 1000. [Redrive](../build/queues.md#redrive) explains which jobs keep their IDs, and " +
		"when the call fails with `FULL`.",
	Since: "0.2.0", Group: "queue", Complexity: "O(N) with N the number of dead letters scanned, at most ten times COUNT.",
	Level: 2,
	Arguments: []Argument{
		{Name: "dead-key", Type: "key", KeySpec: 1}, {Name: "key", Type: "key", KeySpec: 1}, groupArgument,
		{Name: "start", Type: "string"}, {Name: "end", Type: "string"}, CountArgument,
	},
	Arity: -6, Flags: Write, Categories: CatWrite | CatStream | CatSlow,
	Keys:        []KeySpec{{Flags: []string{"RW", "update"}, Begin: 1, Last: 1, Step: 1}},
	Class:       Log,
	Entries:     EntryUse{Transfer: ToSecondKey},
	Prefetch:    prefetchRedrive,
	NeedsTopics: inTwoSlots(func([][]byte) []int { return []int{1, 2} }),
}, parseRedrive, runXQRedrive, nil)

// redrive are XQ.REDRIVE's arguments.
type redrive struct {
	start, end streams.ID
	count      int64
}

const (
	defaultRedrive = 100
	maxRedrive     = 1000
	// redriveScanFactor is how many dead letters are scanned per dead letter that may be moved, because some may belong to other
	// groups.
	redriveScanFactor = 10
	// maxRedriveBytes is the number of bytes after which a call stops moving dead letters.
	maxRedriveBytes = 1 << 20
)

func parseRedrive(args [][]byte) (redrive, error) {
	o, err := parseRedriveOptions(args)
	optionsValid := !errors.Is(err, ErrSyntax) && !errors.Is(err, ErrNotInteger)
	if optionsValid && keyspace.Slot(args[1]) != keyspace.Slot(args[2]) {
		return o, ErrCrossSlot
	}
	return o, err
}

func parseRedriveOptions(args [][]byte) (o redrive, err error) {
	r := optionReader{args: args[6:]}
	o.count = defaultRedrive
	for r.next() {
		if r.is("count") {
			o.count = r.number(1, maxRedrive)
		} else {
			r.invalid = true
		}
	}
	err = r.err()
	if err == nil {
		o.start, err = ParseRangeStart(args[4])
	}
	if err == nil {
		o.end, err = ParseRangeEnd(args[5])
	}
	return o, err
}

func runXQRedrive(c *Call, o redrive) error {
	dead, deadStream, err := c.StreamForWrite(c.Args[1])
	if err != nil {
		return err
	}
	k, s, err := c.StreamForWrite(c.Args[2])
	if err != nil {
		return err
	}
	g := c.groupToChange(s, c.Args[3])
	if g == nil {
		return noSuchKeyOrGroup(c.Args[2], c.Args[3])
	}
	var next streams.ID
	var found []deadLetter
	if deadStream != nil {
		found, next = o.find(deadStream, topic.NameOf(c.Args[2]), c.Args[3], c.Level)
	}
	moved := int64(0)
	space := redriveSpace{s: s, held: HoldersOf(s, c.Level).Include(g)}
	for _, l := range found {
		ok, err := redriveEntry(c, k, g, l, &space)
		if err != nil && moved == 0 {
			return err
		}
		if err != nil {
			next = l.at
			break
		}
		if ok {
			deleteFromStream(c, deadStream, l.at)
			moved++
		}
	}
	if moved > 0 && requeuesRedriven(c, g) {
		rulesChanged(c, c.Args[2], s)
	}
	if moved > 0 {
		c.DB.Touch(dead)
		c.SignalKey(k, c.Args[2])
	}
	c.Out = wire.AppendArray(c.Out, 2)
	c.Out = appendID(c.Out, next)
	c.Out = wire.AppendInt(c.Out, moved)
	return nil
}

// find returns the dead letters to move, and the ID at which the next call resumes, or 0-0 at the end.
func (r *redrive) find(deadStream *keyspace.StreamValue, key, group []byte, level uint32) (found []deadLetter, next streams.ID) {
	cur, bytes := deadStream.Range(r.start, r.end), int64(0)
	for scanned := int64(0); cur.Next(); scanned++ {
		if int64(len(found)) == r.count || scanned == redriveScanFactor*r.count || bytes >= maxRedriveBytes {
			return found, cur.ID()
		}
		if l, ok := parseDeadLetter(cur.AppendFields(nil), level); ok && string(l.stream) == string(key) && string(l.group) == string(group) {
			l.at = cur.ID()
			found = append(found, l)
			bytes += bytesOf(l.fields)
		}
	}
	return found, next
}

// redriveEntry makes a dead-lettered entry deliverable in its group again, as if it had never been delivered. An entry that is no
// longer in the stream is added again: under its old ID if retention will keep it until the group acknowledges it, and otherwise as a
// new entry. redriveEntry returns false if the stream has exhausted its IDs, the group would skip the new entry, or the job was
// canceled or replaced.
func redriveEntry(c *Call, k *keyspace.Key, g *groups.Group, l deadLetter, space *redriveSpace) (bool, error) {
	s, checks := space.s, c.Level >= feature.RedriveLimits
	if wasCancelled(c, s, l.id) || isCancelledStep(s, l.id) {
		return false, nil
	}
	if replaced, err := isReplaced(c, s, l); replaced || err != nil {
		return false, err
	}
	if c.Level >= feature.RedriveReinserts && !s.Has(l.id) && canReinsert(c, s, g, l) {
		reinsert(c, k, s, l)
	}
	if s.Has(l.id) && (!checks || isOriginal(s, l, c.Level) && space.keep(l.id, c.Now)) {
		g.Rules().Exempt(l.id)
		offerAgain(c, s, g, l.id)
		return true, nil
	}
	f, _ := filter.Decode(g.Policy().Filter)
	id, err := addID{}.next(s, c.Now)
	if err != nil || !f.Matches(l.fields) {
		return false, nil
	}
	if checks && !space.reserve(l.fields) {
		return false, errRedriveFull
	}
	if g.Policy().Ordered || g.Policy().Exclusive {
		space.appendsRest = true // at their old positions, later dead letters would overtake this one
	}
	g.Rules().Exempt(id)
	addEntry(c, c.Args[2], k, s, id, l.fields, &trimOptions{}, newJob{})
	g.RecordRedrive(l.id, l.at, id)
	noteRedriven(s, l.group, l.id, id)
	if checks && (!g.LastID().Less(id) || g.Rules().Done(id)) { // the group was moved beyond the end of the stream
		offerAgain(c, s, g, id)
	}
	return true, nil
}

// isOriginal reports whether the entry with a dead letter's ID is the one that failed. The stream
// may have been created again. A dead letter may lack earlier failure reports of its entry.
func isOriginal(s *keyspace.StreamValue, l deadLetter, level uint32) bool {
	cur := s.Range(l.id, l.id)
	cur.Next()
	fields := cur.AppendFields(nil)
	for level >= feature.Attempts && len(fields) > len(l.fields) { // reports differ in length
		earlier, ok := parseDeadLetter(fields, level)
		if !ok {
			return false
		}
		fields = earlier.fields
	}
	extra := len(fields) - len(l.fields)
	return extra >= 0 && extra%reportLen == 0 && slices.EqualFunc(fields[:len(l.fields)], l.fields, bytes.Equal)
}

// offerAgain makes an entry of the stream deliverable, unless it is in flight or awaits a retry.
func offerAgain(c *Call, s *keyspace.StreamValue, g *groups.Group, id streams.ID) {
	if p, pending := g.Get(id); pending && !p.Parked() {
		return
	}
	closeJob(s, id)
	g.Ack(id)
	g.Rules().Exempt(id)
	enterEntry(c, s, g, id)
	if requeuesRedriven(c, g) {
		enableRules(c, g).Requeue(id)
	}
}

// requeuesRedriven reports whether redriven entries must count as new, because a plain group delivers
// no others.
func requeuesRedriven(c *Call, g *groups.Group) bool {
	return c.Level >= feature.PlainRequeue && !g.Policy().Queue()
}

// canReinsert reports whether the stream would retain an entry that is reinserted under its old ID. The next
// trim would remove it, unless that is one of retention, and the group is a holder. The index of a compacted
// stream accepts entries only at its end.
func canReinsert(c *Call, s *keyspace.StreamValue, g *groups.Group, l deadLetter) bool {
	if _, indexed := compactionKey(c, s, l.fields); indexed {
		return false
	}
	r, id := s.Retention(), l.id
	held := HoldersOf(s, c.Level).Include(g) && (r.Acked || r.Trims()) // without a limit, XTRIM or XADD has trimmed the entry
	return held && !id.IsZero() && !s.LastID().Less(id) && (s.Shard() == nil || s.Shard().ShardOfID(id) == s.Shard().Number)
}

// reinsert adds the original entry of a dead letter under its old ID.
func reinsert(c *Call, k *keyspace.Key, s *keyspace.StreamValue, l deadLetter) {
	s.PutBack(l.id, l.fields, c.Limits)
	if s.Workflows() != nil {
		s.WorkflowsForWrite().SetDeleted(l.id, l.id, false)
	}
	retainLater(c, s)
	s.EachGroup(func(_ string, g *groups.Group) bool {
		g.ForgetGone()
		return true
	})
	c.Notify(EventStream, "xadd", c.Args[2])
	c.DB.Touch(k)
}
