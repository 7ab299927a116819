package merge

import (
	"maps"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// Parse parses each reply.
func Parse[T any](replies []Value, parse func(Value) T) []T {
	all := make([]T, len(replies))
	for i, v := range replies {
		all[i] = parse(v)
	}
	return all
}

// Delivery is the result of a read of several shards or streams.
type Delivery struct {
	topic.Backlog
	Entries  Entries
	Decisive bool // a shard has delivered or withheld a decisive attempt
}

// Streams parses a reply of XREAD or XREADGROUP.
func (v Value) Streams() (d Delivery) {
	n, rest := wire.Head(v)
	for range n {
		if v[0] == '*' {
			_, rest = wire.Head(rest)
		}
		had := len(d.Entries)
		rest = d.Entries.add(rest[wire.Len(rest):])
		d.Decisive = d.Decisive || len(d.Entries) == had
	}
	return d
}

// SpanRead parses a reply of commands.SpanRead.
func (v Value) SpanRead() (d Delivery) {
	if !v.IsNull() {
		backlog, read := v.pair()
		d = read.Streams()
		d.Backlog = topic.ParseBacklog(backlog.Text())
	}
	return d
}

// pair returns the elements of an array of two, without scanning the second.
func (v Value) pair() (first, second Value) {
	_, rest := wire.Head(v)
	n := wire.Len(rest)
	return rest[:n], rest[n:]
}

// SpanWait parses a reply of commands.SpanWait that is not null.
func (v Value) SpanWait() (newest streams.ID, blocked bool) {
	id, flag := v.pair()
	return id.ID(), flag.Int() != 0
}

// Statuses parses a reply of commands.ShardStatus.
func (v Value) Statuses() (all []topic.Status) {
	for _, e := range v.List() {
		all = append(all, topic.ParseStatus(e.Text()))
	}
	return all
}

// Edit is a reply of commands.TopicEdit.
type Edit struct {
	Reply   Value
	Changed bool
	Config  []byte // an encoded topic.Config
}

// Edit parses the value.
func (v Value) Edit() Edit {
	fields := v.List()
	return Edit{fields[0], fields[1].Int() != 0, fields[2].Text()}
}

// Page is a part of a range.
type Page struct {
	Entries Entries
	Next    streams.ID // where to resume, or 0-0 at the end
}

// Page parses a reply of XQ.RANGE or commands.ShardPeek.
func (v Value) Page() (p Page) {
	next, list := v.pair()
	p.Next = next.ID()
	p.Entries.add(list)
	return p
}

// Encode returns the reply of XQ.RANGE.
func (p Page) Encode() Value { return List(Text(p.Next.String()), p.Entries.AppendTo(nil)) }

// Claim is a reply of XAUTOCLAIM.
type Claim struct {
	Next             streams.ID
	Claimed, Deleted Entries
}

// Claim parses the value.
func (v Value) Claim() (c Claim) {
	fields := v.List()
	c.Next = fields[0].ID()
	c.Claimed.add(fields[1])
	c.Deleted.add(fields[2])
	return c
}

// Encode is the inverse of Value.Claim.
func (c Claim) Encode() Value {
	return List(Text(c.Next.String()), c.Claimed.AppendTo(nil), c.Deleted.AppendTo(nil))
}

// Redrive is a reply of XQ.REDRIVE.
type Redrive struct {
	Next  streams.ID
	Moved int64
}

// Redrive parses the value.
func (v Value) Redrive() Redrive {
	next, moved := v.pair()
	return Redrive{next.ID(), moved.Int()}
}

// Encode is the inverse of Value.Redrive.
func (r Redrive) Encode() Value { return List(Text(r.Next.String()), Int(r.Moved)) }

// Pending is the summary form of XPENDING.
type Pending struct {
	Count       int64
	First, Last streams.ID
	Consumers   map[string]int64
}

// Pending parses the value.
func (v Value) Pending() Pending {
	fields := v.List()
	if fields[0].Int() == 0 {
		return Pending{}
	}
	p := Pending{fields[0].Int(), fields[1].ID(), fields[2].ID(), map[string]int64{}}
	for _, consumer := range fields[3].List() {
		name, count := consumer.pair()
		p.Consumers[string(name.Text())], _ = commands.ParseInt(count.Text())
	}
	return p
}

// Encode is the inverse of Value.Pending.
func (p Pending) Encode(proto wire.Proto) Value {
	if p.Count == 0 {
		return List(Int(0), wire.AppendNull(nil, proto), wire.AppendNull(nil, proto), wire.AppendNullArray(nil, proto))
	}
	var consumers []Value
	for _, name := range slices.Sorted(maps.Keys(p.Consumers)) {
		consumers = append(consumers, List(Text(name), Text(strconv.FormatInt(p.Consumers[name], 10))))
	}
	return List(Int(p.Count), Text(p.First.String()), Text(p.Last.String()), List(consumers...))
}

// Schedule is an element of a reply of XQ.SCHEDULED.
type Schedule struct {
	Name  string
	At    int64
	Value Value
}

// Timings parses a reply of commands.SpanScheduled. The keys are shards, and the entries have only
// their timing.
func (v Value) Timings() map[int]*scheduled.Entry {
	all := map[int]*scheduled.Entry{}
	for _, row := range v.List() {
		fields := row.List()
		e := &scheduled.Entry{At: fields[1].Int(), Every: fields[2].Int()}
		if len(fields[3].Text()) > 0 {
			e.Cron = &scheduled.Cron{Rule: string(fields[3].Text()), Zone: string(fields[4].Text())}
		}
		if len(fields) > 5 { // a node of release 0.9.0 omits the type
			e.Fields = [][]byte{[]byte(groups.TypeField), fields[5].Text()}
		}
		all[int(fields[0].Int())] = e
	}
	return all
}

// Schedules parses a reply of XQ.SCHEDULED.
func (v Value) Schedules() (all []Schedule) {
	for _, e := range v.List() {
		fields := e.List()
		all = append(all, Schedule{string(fields[0].Text()), fields[1].Int(), e})
	}
	return all
}
