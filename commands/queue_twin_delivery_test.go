package commands_test

import (
	"fmt"
	"math"
	"slices"

	"github.com/millrace-io/millrace/streams"
)

// maxWaiting limits how many entries of a group may wait for earlier entries with the same ORDERBY value.
const maxWaiting = 100000

// twinRead are the arguments of XREADGROUP for one stream.
type twinRead struct {
	key, group, consumer string
	count                int
	claim                int64 // -1 without CLAIM
	noAck                bool
}

// hasCapacity reports whether MAXINFLIGHT allows another entry in flight. An entry counts as long as it has an owner, even after
// ACKWAIT has elapsed.
func (g *twinGroup) hasCapacity() bool {
	return g.in(inFlight) < g.settings.number("MAXINFLIGHT", 0, math.MaxInt64)
}

func (g *twinGroup) isQueue() bool { return g.settings["ACKWAIT"] != nil }

// silent reports whether the owner of an entry has been inactive for ACKWAIT, not counting outages.
func (tw *queueTwin) silent(g *twinGroup, p *twinPending) bool {
	return tw.now-max(p.time, tw.term) >= g.settings.number("ACKWAIT", 0, 0)
}

// due returns the pending entries that can be delivered, in delivery order. Unowned entries need in-flight capacity. In a plain group,
// owned entries must have been idle for the CLAIM time.
func (tw *queueTwin) due(g *twinGroup, minIdle int64) []*twinPending {
	var free, delayed, old []*twinPending
	for _, p := range g.pel {
		switch {
		case p.state == released && g.hasCapacity():
			free = append(free, p)
		case p.state == held && p.time <= tw.now && g.hasCapacity():
			delayed = append(delayed, p)
		case p.state != inFlight:
		case g.isQueue() && tw.silent(g, p), !g.isQueue() && p.idle(tw.now) >= minIdle:
			old = append(old, p)
		}
	}
	return slices.Concat(free, byTime(delayed), byTime(old))
}

// next returns the next pending entry to deliver, or nil. Undeliverable entries that it encounters leave the PEL: dead letters, and
// entries that are no longer in the stream. In a plain group the latter stay pending.
func (tw *queueTwin) next(s *twinStream, g *twinGroup, minIdle int64, given []streams.ID) *twinPending {
	for _, p := range tw.due(g, minIdle) {
		switch {
		case slices.Contains(given, p.id), !g.isQueue() && s.find(p.id) == nil:
		case s.find(p.id) == nil:
			g.remove(p)
			return tw.next(s, g, minIdle, given)
		case g.usedUp(p.count):
			tw.deadLetter(s, g, p, p.count, "")
			return tw.next(s, g, minIdle, given)
		default:
			return p
		}
	}
	return nil
}

// read models XREADGROUP with '>'.
func (tw *queueTwin) read(r twinRead) string {
	s, g := tw.group(r.key, r.group)
	if g == nil {
		return noTwinGroup(r.key, r.group) + " in XREADGROUP with GROUP option"
	}
	tw.see(g, r.consumer)
	var shown []string
	show := func(e *twinEntry, idle, count int64) {
		text := e.String()
		if r.claim >= 0 {
			text = fmt.Sprintf("%s, %d, %d]", text[:len(text)-1], idle, count)
		}
		shown = append(shown, text)
	}
	var given []streams.ID
	for (g.isQueue() || r.claim >= 0) && len(shown) < r.count {
		p := tw.next(s, g, r.claim, given)
		if p == nil {
			break
		}
		show(s.find(p.id), p.idle(tw.now), p.count)
		g.deliver(p, r.consumer, tw.now)
		given = append(given, p.id)
	}
	for len(shown) < r.count {
		e := tw.fresh(s, g, r)
		if e == nil {
			break
		}
		show(e, 0, 0)
	}
	if len(shown) == 0 {
		return "nil[]"
	}
	return fmt.Sprintf("[[%q, %s]]", r.key, twinList(shown))
}

// fresh delivers the next new entry to the consumer and returns it, or nil if there is none. It skips entries that are already
// pending, and blocks entries whose ORDERBY value is in use.
func (tw *queueTwin) fresh(s *twinStream, g *twinGroup, r twinRead) *twinEntry {
	for _, e := range s.entries {
		if !g.last.Less(e.id) {
			continue
		}
		if g.isQueue() && (!r.noAck && !g.hasCapacity() || g.in(waiting) == maxWaiting) {
			return nil
		}
		g.last = e.id
		switch {
		case g.isQueue() && g.find(e.id) != nil:
			continue
		case g.valueInUse(g.valueOf(&e)):
			g.enter(&e)
			continue
		case r.noAck:
			g.deliveries++
		default:
			g.deliver(g.enter(&e), r.consumer, tw.now)
		}
		return &e
	}
	return nil
}

// history models XREADGROUP with an ID, which returns the consumer's in-flight entries after that ID.
func (tw *queueTwin) history(r twinRead, after streams.ID) string {
	s, g := tw.group(r.key, r.group)
	if g == nil {
		return noTwinGroup(r.key, r.group) + " in XREADGROUP with GROUP option"
	}
	tw.see(g, r.consumer)
	var shown []string
	for _, p := range g.byID() {
		e := s.find(p.id)
		switch {
		case p.owner != r.consumer || p.state != inFlight || !after.Less(p.id) || len(shown) == r.count:
		case e == nil:
			shown = append(shown, fmt.Sprintf(`["%s", nil[]]`, p.id))
		case g.usedUp(p.count):
			tw.deadLetter(s, g, p, p.count, "")
		default:
			shown = append(shown, e.String())
			g.deliver(p, r.consumer, tw.now)
		}
	}
	return fmt.Sprintf("[[%q, %s]]", r.key, twinList(shown))
}

// twinClaim are the arguments of XCLAIM and XAUTOCLAIM after the group.
type twinClaim struct {
	consumer string
	minIdle  int64
	ids      []streams.ID
	at       int64 // the delivery time to set
	count    int64 // the delivery count to set; -1 for the default behavior
	force    bool
	justID   bool
}

// assign makes the consumer the entry's owner, and returns the entry as the reply shows it.
func (tw *queueTwin) assign(s *twinStream, g *twinGroup, p *twinPending, c twinClaim) string {
	if c.justID {
		g.put(p, inFlight, c.consumer, c.at)
	} else {
		g.deliver(p, c.consumer, c.at)
	}
	if c.count >= 0 {
		p.count = c.count
	}
	if c.justID {
		return fmt.Sprintf("%q", p.id)
	}
	return s.find(p.id).String()
}

// claim models XCLAIM. It may claim entries that are held or at their delivery limit, but not entries that ORDERBY blocks.
func (tw *queueTwin) claim(key, group string, c twinClaim) string {
	s, g := tw.group(key, group)
	if g == nil {
		return noTwinGroup(key, group)
	}
	tw.see(g, c.consumer)
	var shown []string
	for _, id := range c.ids {
		p, e := g.find(id), s.find(id)
		if p != nil && e == nil {
			g.remove(p)
		}
		if e == nil || p == nil && !c.force {
			continue
		}
		if p == nil {
			p = g.enter(e)
			if p.state != waiting {
				p.count = 1 // as in Redis, and the claim adds one more
			}
		}
		if p.state == released || p.state == held || p.state == inFlight && p.idle(tw.now) >= c.minIdle {
			shown = append(shown, tw.assign(s, g, p, c))
		}
	}
	return twinList(shown)
}

// autoClaim models XAUTOCLAIM. In a queue group it claims only entries that are due.
func (tw *queueTwin) autoClaim(key, group string, c twinClaim, start streams.ID, count int) string {
	s, g := tw.group(key, group)
	if g == nil {
		return noTwinGroup(key, group)
	}
	tw.see(g, c.consumer)
	var found, gone []*twinPending
	cursor, visited, capacity := streams.ID{}, 0, g.settings.number("MAXINFLIGHT", 0, 1<<62)-g.in(inFlight)
	for _, p := range g.byID() {
		if p.id.Less(start) {
			continue
		}
		if visited == 10*count || len(found)+len(gone) == count {
			cursor = p.id
			break
		}
		visited++
		switch {
		case s.find(p.id) == nil:
			gone = append(gone, p)
		case p.state == inFlight && p.idle(tw.now) >= c.minIdle && (!g.isQueue() || tw.silent(g, p) && !g.usedUp(p.count)):
			found = append(found, p)
		case (p.state == released || p.state == held && p.time <= tw.now) && !g.usedUp(p.count) && capacity > 0:
			found = append(found, p)
			capacity--
		}
	}
	var shown, ids []string
	for _, p := range found {
		shown = append(shown, tw.assign(s, g, p, c))
	}
	for _, p := range gone {
		g.remove(p)
		ids = append(ids, fmt.Sprintf("%q", p.id))
	}
	return fmt.Sprintf("[%q, %s, %s]", cursor, twinList(shown), twinList(ids))
}

// touch models XQ.TOUCH.
func (tw *queueTwin) touch(key, group, consumer string, ids []streams.ID) string {
	_, g := tw.group(key, group)
	if g == nil {
		return noTwinGroup(key, group)
	}
	var codes []string
	for _, id := range ids {
		p := g.find(id)
		if p == nil || p.owner != consumer {
			codes = append(codes, "-1")
			continue
		}
		tw.see(g, consumer)
		g.put(p, inFlight, consumer, tw.now)
		codes = append(codes, "1")
	}
	return twinList(codes)
}

// ack models XACK.
func (tw *queueTwin) ack(key, group string, ids []streams.ID) string {
	s, g := tw.group(key, group)
	var acked []streams.ID
	for _, id := range ids {
		if g != nil && g.find(id) != nil {
			g.remove(g.find(id))
			g.acked++
			acked = append(acked, id)
		}
	}
	tw.trimAcked(s, acked...)
	return fmt.Sprint(len(acked))
}

// ackDel models XACKDEL.
func (tw *queueTwin) ackDel(key, group, policy string, ids []streams.ID) string {
	s, g := tw.group(key, group)
	var codes []string
	var acked []streams.ID
	for _, id := range ids {
		code := -1
		if g != nil && g.find(id) != nil {
			g.remove(g.find(id))
			g.acked++
			acked = append(acked, id)
			code = s.delete(id, policy)
			if code == -1 {
				code = 1
			}
		}
		codes = append(codes, fmt.Sprint(code))
	}
	tw.trimAcked(s, acked...)
	return twinList(codes)
}

// delConsumer models XGROUP DELCONSUMER. A queue group releases the consumer's entries.
func (tw *queueTwin) delConsumer(key, group, consumer string) string {
	_, g := tw.group(key, group)
	n := 0
	for _, p := range g.byID() {
		if p.owner != consumer {
			continue
		}
		n++
		if g.isQueue() {
			g.put(p, released, "", 0)
		} else {
			g.remove(p)
		}
	}
	delete(g.consumers, consumer)
	return fmt.Sprint(n)
}

// twinNack are the arguments of XNACK and XQ.NACK after the group.
type twinNack struct {
	mode  string
	ids   []streams.ID
	count int64 // value of RETRYCOUNT, or -1
	delay int64 // value of DELAY, or -1
	force bool
	text  string // value of ERROR
}

// nackAny models XNACK, which also releases the entries of other consumers. It returns the number released.
func (tw *queueTwin) nackAny(key, group string, n twinNack) string {
	s, g := tw.group(key, group)
	if g == nil {
		return noTwinGroup(key, group)
	}
	found := 0
	for _, id := range n.ids {
		p, e := g.find(id), s.find(id)
		if p == nil && n.force && e != nil {
			p = g.enter(e)
		}
		if p != nil {
			tw.nack(s, g, p, n)
			found++
		}
	}
	return fmt.Sprint(found)
}

// nackOwn models XQ.NACK, which releases only entries that this consumer has in flight.
func (tw *queueTwin) nackOwn(key, group, consumer string, n twinNack) string {
	s, g := tw.group(key, group)
	if g == nil {
		return noTwinGroup(key, group)
	}
	var codes []string
	for _, id := range n.ids {
		code := -1
		if p := g.find(id); p != nil && p.owner == consumer {
			tw.see(g, consumer)
			code = tw.nack(s, g, p, n)
		}
		codes = append(codes, fmt.Sprint(code))
	}
	return twinList(codes)
}

// nack releases an entry. It returns 2 if the entry's new delivery count makes it a dead letter, and 1 otherwise. An entry that
// ORDERBY blocks stays blocked unless it is dead-lettered.
func (tw *queueTwin) nack(s *twinStream, g *twinGroup, p *twinPending, n twinNack) int {
	if p.state == waiting && n.mode != "FATAL" {
		return 1
	}
	left := p.count
	switch n.mode {
	case "SILENT":
		left = max(0, left-1)
	case "FATAL":
		left = math.MaxInt64
	}
	if n.count >= 0 {
		left = n.count
	}
	switch {
	case g.usedUp(left):
		return tw.deadLetter(s, g, p, left, n.text)
	case p.state == waiting:
		return 1
	case n.delay < 0 && n.mode != "SILENT" && g.isQueue():
		n.delay = tw.backoff(g, p.id, left)
	}
	p.count = left
	tw.hold(g, p, n.delay)
	return 1
}

// hold withholds an entry from readers for ms milliseconds.
func (tw *queueTwin) hold(g *twinGroup, p *twinPending, ms int64) {
	if ms <= 0 {
		g.put(p, released, "", 0)
		return
	}
	g.put(p, held, "", tw.now+ms)
}

// backoff returns how long a failed entry is held: an exponential backoff, capped at the maximum, plus up to 20% jitter.
func (tw *queueTwin) backoff(g *twinGroup, id streams.ID, count int64) int64 {
	delay, longest := g.settings.number("BACKOFF", 0, 1000), g.settings.number("BACKOFF", 1, 60000)
	for i := int64(1); i < count && delay > 0 && delay < longest; i++ {
		delay *= 2
	}
	delay = min(delay, longest)
	return delay + tw.jitter(id, count)%(delay/5+1)
}

// usedUp reports whether an entry with the given delivery count becomes a dead letter.
func (g *twinGroup) usedUp(count int64) bool {
	return g.settings["DEADLETTER"] != nil && count >= g.settings.number("DEADLETTER", 0, 0)
}

// deadLetter dead-letters a pending entry, and returns 2. left is the delivery count after a NACK, while the dead letter records the
// actual number of deliveries. If the dead-letter key holds another type, the entry is held for a minute, and deadLetter returns 1.
func (tw *queueTwin) deadLetter(s *twinStream, g *twinGroup, p *twinPending, left int64, text string) int {
	e := s.find(p.id)
	if e == nil {
		g.remove(p)
		return 2
	}
	key := g.settings["DEADLETTER"][1]
	fields, circle := e.deadLetterFields(s.key, key)
	if tw.others[key] || circle {
		if p.state != waiting {
			p.count = left
			tw.hold(g, p, 60000)
		}
		return 1
	}
	reason := "deliveries"
	if left == math.MaxInt64 {
		reason = "fatal"
	}
	delivered := int64(0)
	if p.state == inFlight {
		delivered = p.time
	}
	tw.append(tw.stream(key), append(slices.Clone(fields),
		"dead-stream", s.key, "dead-group", g.name, "dead-id", p.id.String(), "dead-consumer", p.owner,
		"dead-deliveries", fmt.Sprint(p.count), "dead-delivered", fmt.Sprint(delivered),
		"dead-reason", reason, "dead-error", text[:min(len(text), 4096)]))
	g.remove(p)
	g.dead++
	tw.trimAcked(s, p.id)
	return 2
}

// reportFields is the number of strings that a dead letter adds to the original entry.
const reportFields = 16

// deadLetterFields returns the fields without the report of an earlier failure in the same stream. circle reports whether the remaining
// reports include a failure in the target stream.
func (e *twinEntry) deadLetterFields(in, to string) (fields []string, circle bool) {
	fields = e.fields
	for n := len(fields) - reportFields; n >= 0 && e.fields[n] == "dead-stream"; n -= reportFields {
		circle = circle || e.fields[n+1] == to
		if e.fields[n+1] == in {
			fields, circle = e.fields[:n], false
		}
	}
	return fields, circle
}

// original returns the ID and the fields of a dead letter's original entry, if it failed in the given stream and group.
func (e *twinEntry) original(key, group string) (id streams.ID, fields []string, ok bool) {
	n := len(e.fields) - reportFields
	if n < 0 || e.fields[n] != "dead-stream" || e.fields[n+1] != key || e.fields[n+2] != "dead-group" || e.fields[n+3] != group {
		return id, nil, false
	}
	return twinID(e.fields[n+5]), e.fields[:n], true
}

// redrive models XQ.REDRIVE, which scans 10 dead letters for each one that it may move.
func (tw *queueTwin) redrive(deadKey, key, group string, start, end streams.ID, count int) string {
	if twinSlot(deadKey) != twinSlot(key) {
		return twinSlots
	}
	if tw.others[deadKey] || tw.others[key] {
		return twinType
	}
	s, g := tw.group(key, group)
	if g == nil {
		return noTwinGroup(key, group)
	}
	next, moved, scanned := streams.ID{}, 0, 0
	if dead := tw.keys[deadKey]; dead != nil {
		for _, e := range slices.Clone(dead.entries) {
			if e.id.Less(start) || end.Less(e.id) {
				continue
			}
			if moved == count || scanned == 10*count {
				next = e.id
				break
			}
			scanned++
			if id, fields, ok := e.original(key, group); ok {
				tw.redriveEntry(s, g, id, fields)
				dead.remove(e.id)
				moved++
			}
		}
	}
	return fmt.Sprintf("[%q, %d]", next, moved)
}

// redriveEntry returns an entry to its group. An entry that is no longer in the stream is added again: under its old ID with ACKED,
// and otherwise at the end. A pending entry is left unchanged.
func (tw *queueTwin) redriveEntry(s *twinStream, g *twinGroup, id streams.ID, fields []string) {
	if s.find(id) == nil && s.settings["ACKED"] != nil && !s.last.Less(id) {
		s.entries = append(s.entries, twinEntry{id: id, fields: slices.Clone(fields)})
		slices.SortFunc(s.entries, func(a, b twinEntry) int { return a.id.Compare(b.id) })
	}
	e := s.find(id)
	if e == nil {
		tw.append(s, slices.Clone(fields))
	} else if g.find(id) == nil {
		g.enter(e)
	}
}
