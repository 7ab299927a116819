package redisimport

import (
	"slices"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/streams"
)

// streamPage compares the metadata and the groups of a stream, and some of its entries and pending entries.
//
// Redis does not replicate all consumer group state, so the following are corrected on the node: a group's entries-read counter,
// consumers that have never received an entry, and delivery counts that grew when a consumer reread its pending entries. Idle times
// are not compared.
type streamPage struct {
	key     *keyInfo
	dirty   *dirtyParts
	length  int
	pending streams.ID // first pending entry to compare
	deleted []string
}

// Indexes into the replies of a streamPage. From firstGroup on there are two replies per group, then one per deleted entry.
const (
	streamInfo = iota
	streamGroups
	streamEntries
	firstGroup
)

func newStreamPage(k *keyInfo, r *dirtyParts, length int) page {
	return &streamPage{key: k, dirty: r, length: length, pending: r.takePending(), deleted: r.takeMembers(length)}
}

func (p *streamPage) reads() []call {
	name := p.key.name
	reads := []call{{"XINFO", "STREAM", name}, {"XINFO", "GROUPS", name}, {"XRANGE", name, p.dirty.entries.String(), "+", "COUNT", p.length}}
	for _, group := range p.key.groups {
		reads = append(reads, call{"XINFO", "CONSUMERS", name, group}, call{"XPENDING", name, group, p.pending.String(), "+", p.length})
	}
	for _, id := range p.deleted {
		reads = append(reads, call{"XRANGE", name, id, id})
	}
	return reads
}

// namesOf returns the names in the reply of XINFO GROUPS or XINFO CONSUMERS.
func namesOf(reply any) (names []string) {
	for _, one := range listOf(reply) {
		names = append(names, redisconn.FieldsOf(one).Text("name"))
	}
	return names
}

func (p *streamPage) obsolete(source []any) bool {
	return !slices.Equal(namesOf(source[streamGroups]), p.key.groups)
}

// sameFields compares only the fields that the source reports, because older Redis versions report fewer.
func sameFields(source, node redisconn.Fields, names ...string) bool {
	return !slices.ContainsFunc(names, func(name string) bool {
		want, reported := source[name]
		return reported && !sameReply(want, node[name])
	})
}

func (p *streamPage) compare(source, node []any) (fixes []call, equal bool) {
	deleted := firstGroup + 2*len(p.key.groups)
	if firstError(source) != nil || firstError(node) != nil || p.obsolete(source) || p.obsolete(node) ||
		!sameFields(redisconn.FieldsOf(source[streamInfo]), redisconn.FieldsOf(node[streamInfo]), "length", "last-generated-id", "max-deleted-entry-id", "entries-added", "first-entry", "last-entry") ||
		!sameReply(source[streamEntries], node[streamEntries]) || !sameReply(source[deleted:], node[deleted:]) {
		return nil, false
	}
	for i, name := range p.key.groups {
		g := groupComparison{stream: p.key.name, name: name}
		at := firstGroup + 2*i
		equal := g.compareInfo(listOf(source[streamGroups])[i], listOf(node[streamGroups])[i]) &&
			g.compareConsumers(source[at], node[at]) && slices.EqualFunc(listOf(source[at+1]), listOf(node[at+1]), g.comparePending)
		if !equal {
			return nil, false
		}
		fixes = append(fixes, g.fixes...)
	}
	return fixes, true
}

// groupComparison compares one group, and collects the commands that correct it.
type groupComparison struct {
	stream, name string
	fixes        []call
}

func (g *groupComparison) compareInfo(source, node any) bool {
	want, has := redisconn.FieldsOf(source), redisconn.FieldsOf(node)
	if !sameFields(want, has, "entries-read") {
		read, known := want["entries-read"].(int64)
		if !known {
			read = -1
		}
		g.fixes = append(g.fixes, call{"XGROUP", "SETID", g.stream, g.name, want["last-delivered-id"], "ENTRIESREAD", read})
	}
	return sameFields(want, has, "last-delivered-id", "pending")
}

func (g *groupComparison) compareConsumers(source, node any) bool {
	pendingOf := map[string]any{}
	for _, consumer := range listOf(node) {
		fields := redisconn.FieldsOf(consumer)
		pendingOf[fields.Text("name")] = fields["pending"]
	}
	for _, consumer := range listOf(source) {
		fields := redisconn.FieldsOf(consumer)
		name := fields.Text("name")
		has, exists := pendingOf[name]
		if !exists {
			has = int64(0)
			g.fixes = append(g.fixes, call{"XGROUP", "CREATECONSUMER", g.stream, g.name, name})
		}
		if !sameReply(fields["pending"], has) {
			return false
		}
		delete(pendingOf, name)
	}
	return len(pendingOf) == 0
}

// comparePending compares two elements of XPENDING: ID, consumer, idle time, delivery count.
func (g *groupComparison) comparePending(source, node any) bool {
	want, has := listOf(source), listOf(node)
	if len(want) != 4 || len(has) != 4 || !sameReply(want[:2], has[:2]) {
		return false
	}
	if sameReply(want[3], has[3]) {
		return true
	}
	g.fixes = append(g.fixes, call{"XCLAIM", g.stream, g.name, want[1], 0, want[0], "IDLE", want[2], "RETRYCOUNT", want[3], "JUSTID"})
	return textOf(want[1]) != "" // XCLAIM can't leave an entry without a consumer
}

func (p *streamPage) advance(source []any) (more bool) {
	last, count := source[streamEntries].(encodedEntries).last() // it equals the node's reply, and is not an error
	if count > 0 {
		p.dirty.entries = idAfter(last)
	}
	more = count == p.length
	for i := range p.key.groups {
		if pending := listOf(source[firstGroup+2*i+1]); len(pending) == p.length {
			p.dirty.pending = lowerID(p.dirty.pending, idAfter(pending[p.length-1]))
			more = true
		}
	}
	return more
}

// idAfter returns the ID that follows an element of a reply of XRANGE or XPENDING.
func idAfter(element any) streams.ID {
	last, _ := streams.ParseID([]byte(textOf(listOf(element)[0])), 0)
	if next, exists := last.Next(); exists {
		return next
	}
	return last
}
