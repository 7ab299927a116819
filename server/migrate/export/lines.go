package export

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"strconv"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/streams"
)

// lines is the JSON lines format. It writes one object per string, element, entry and so on, so that a large key never produces a
// large line.
type lines struct {
	to  *bufio.Writer // a write error is sticky, and is returned by later writes
	now int64
	*Report
	ofKey []byte // encoded members that every line of the current key repeats
	line  []byte
	count int // lines begun; the last one lacks its closing brace
}

// The first and the last line of a file with several lines have these endings, so that a truncated file
// can be detected. They differ only in JSON whitespace, because version 0.4.0 and other programs
// reject unknown lines and members. They are inside the object, where editors do not trim them.
const (
	firstLineEnd = " \t}"
	lastLineEnd  = "\t }"
)

// member is a name-value pair of a JSON object.
type member struct {
	name  string
	value any
}

func newLines(to io.Writer, now int64, r *Report) *lines {
	return &lines{to: bufio.NewWriterSize(to, 1<<20), now: now, Report: r}
}

func (l *lines) library(name, source string) {
	l.write("library", member{"name", name}, member{"source", source})
	l.Libraries++
}

func (l *lines) key(database int, k *keyspace.Key) error {
	l.ofKey = appendMembers(l.ofKey[:0], member{"db", database}, member{"key", []byte(k.Name())}, deadline("expires", k.Deadline()))
	switch k.Kind() {
	case keyspace.StringKind:
		text, _ := k.String()
		l.write("string", member{"value", text})
	case keyspace.ListKind:
		list, _ := k.List()
		for element := range list.From(0) {
			l.write("list", member{"value", element})
		}
	case keyspace.HashKind:
		h, _ := k.Hash()
		for field, value := range h.All(l.now) {
			until, _ := h.Deadline(field, l.now)
			l.write("hash", member{"field", field}, member{"value", value}, deadline("field_expires", until))
		}
	case keyspace.SetKind:
		s, _ := k.Set()
		for name := range s.All() {
			l.write("set", member{"member", name})
		}
	case keyspace.SortedSetKind:
		z, _ := k.SortedSet()
		for name, score := range z.From(0) {
			l.write("zset", member{"member", name}, member{"score", score})
		}
	case keyspace.StreamKind:
		s, _ := k.Stream()
		of := settingsOf(s, l.now)
		l.stream(l.withoutQueues(s, of), of, l.entriesOfStream(s))
		l.workflows(s.Workflows())
	}
	_, err := l.to.Write(nil)
	return err
}

func (l *lines) topic(t *flatTopic) error {
	l.ofKey = appendMembers(l.ofKey[:0], member{"db", t.Database}, member{"key", t.Name})
	of := l.flatSettings(t)
	l.placeGroups(t, of)
	l.stream(t, of, l.entriesOfTopic(t))
	_, err := l.to.Write(nil)
	return err
}

func (l *lines) stream(s stream, of settings, entries entryList) {
	l.write("stream", member{"length", entries.length}, member{"last_id", s.LastID()}, maxDeleted(s, of), options(of.retention))
	for id, fields := range entries.all {
		l.write("entry", member{"id", id}, member{"fields", fields})
	}
	s.EachGroup(func(name string, g *groups.Group) bool {
		paused, until := pause(of.groups[name].PausedUntil)
		l.write("group", member{"group", name}, member{"last_delivered_id", g.LastID()}, options(of.groups[name].Policy), paused, until)
		g.Ascend(streams.ID{}, func(p groups.Pending) bool {
			var consumer, delivered member
			if p.Owner != groups.NoOwner {
				consumer, delivered = member{"consumer", g.Name(p.Owner)}, member{"delivered", p.Time}
			}
			l.write("pending", member{"group", name}, member{"id", p.ID}, member{"deliveries", p.Count}, consumer, delivered)
			return true
		})
		return true
	})
	s.Scheduled().Ascend(math.MinInt64, "", func(e *scheduled.Entry) bool {
		var rule, zone, dedup member
		if e.Cron != nil {
			rule, zone = member{"cron", e.Cron.Rule}, member{"tz", e.Cron.Zone}
		}
		if e.Dedup {
			dedup = member{"dedup", true}
		}
		l.write("scheduled", member{"name", e.Name}, member{"at", e.At}, member{"every", e.Every}, rule, zone, dedup, member{"fields", e.Fields})
		return true
	})
	l.loseProducers(s)
}

func (l *lines) close() error {
	switch {
	case l.count == 1:
		l.endLine("}")
	case l.count > 1:
		l.endLine(lastLineEnd)
	}
	return l.to.Flush()
}

func (l *lines) endLine(end string) {
	_, _ = l.to.WriteString(end) // a write error is reported later, by key or close
	_ = l.to.WriteByte('\n')
}

// deadline returns a member with an expiry time, or an empty member if ms is 0.
func deadline(name string, ms int64) member {
	if ms == 0 {
		return member{}
	}
	return member{name, ms}
}

// options returns a member with the options of XQ.SET, or an empty member if there are none. Version
// 0.4.0 rejects a line with this member, so it cannot import a queue as a plain group.
func options(words []string) member {
	if len(words) == 0 {
		return member{}
	}
	return member{"settings", words}
}

// maxDeleted returns the member by which the readers of a compacted stream detect missed deletions.
// Other streams lack it, because version 0.7.0 rejects it.
func maxDeleted(s stream, of settings) member {
	if _, compacted := queueopts.Get(of.retention, "COMPACTBY"); !compacted || s.MaxDeletedID().IsZero() {
		return member{}
	}
	return member{"max_deleted_id", s.MaxDeletedID()}
}

// pause returns the members for a pause. One without an end has no time, which jq would round.
func pause(end int64) (paused, until member) {
	if end != 0 {
		paused = member{"paused", true}
	}
	if end != math.MaxInt64 {
		until = deadline("paused_until", end)
	}
	return paused, until
}

func (l *lines) write(kind string, members ...member) {
	switch {
	case l.count == 1:
		l.endLine(firstLineEnd)
	case l.count > 1:
		l.endLine("}")
	}
	l.count++
	l.line = append(fmt.Appendf(l.line[:0], `{"type": %q`, kind), l.ofKey...)
	l.line = appendMembers(l.line, members...)
	_, _ = l.to.Write(l.line) // a write error is reported later, by key or close
}

// appendMembers appends the members that have a name, each preceded by a comma.
func appendMembers(b []byte, members ...member) []byte {
	for _, m := range members {
		if m.name != "" {
			b = appendValue(fmt.Appendf(b, ", %q: ", m.name), m.value)
		}
	}
	return b
}

func appendValue(b []byte, value any) []byte {
	switch v := value.(type) {
	case []byte:
		return jsonbytes.AppendText(b, v)
	case string:
		return jsonbytes.AppendText(b, v)
	case []string:
		b = append(b, '[')
		for i, word := range v {
			if i > 0 {
				b = append(b, ", "...)
			}
			b = jsonbytes.AppendText(b, word)
		}
		return append(b, ']')
	case [][]byte:
		return jsonbytes.AppendFields(b, v)
	case streams.ID:
		return strconv.AppendQuote(b, v.String())
	case float64:
		switch { // JSON has no infinity
		case math.IsInf(v, 1):
			return append(b, `"inf"`...)
		case math.IsInf(v, -1):
			return append(b, `"-inf"`...)
		}
	}
	return fmt.Append(b, value) // a number
}
