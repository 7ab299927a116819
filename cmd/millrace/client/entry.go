package client

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// Entry is a stream entry. Its fields alias the reply.
type Entry struct {
	ID      streams.ID
	Fields  [][]byte // alternating names and values; empty if the entry was deleted
	Attempt int      // 1 for the first delivery to a group
}

// Entries decodes a reply of XRANGE or XCLAIM.
func Entries(reply []byte) []Entry {
	n, rest := wire.Head(reply)
	entries := make([]Entry, 0, max(n, 0))
	var texts [][]byte
	bulk := func() []byte {
		size, body := wire.Head(rest)
		rest = body[size+2:]
		return body[:size]
	}
	for range n {
		var parts, count, earlier int
		parts, rest = wire.Head(rest)
		if parts < 0 { // Redis 6 claims deleted entries
			continue
		}
		id, _ := streams.ParseID(bulk(), 0)
		count, rest = wire.Head(rest)
		start := len(texts)
		for range count {
			texts = append(texts, bulk())
		}
		for range parts - 2 { // CLAIM adds the idle time, and then the earlier deliveries
			earlier, rest = wire.Head(rest)
		}
		entries = append(entries, Entry{id, texts[start:], earlier + 1})
	}
	return entries
}

// EntriesOfRead decodes a reply of XREAD or XREADGROUP for one stream.
func EntriesOfRead(reply []byte) []Entry {
	n, rest := wire.Head(reply)
	if n <= 0 {
		return nil
	}
	_, rest = wire.Head(rest)
	return Entries(rest[wire.Len(rest):])
}

// AppendJSON appends the entry as a line of JSON.
func (e *Entry) AppendJSON(b []byte) []byte {
	b = append(e.ID.AppendText(append(b, `{"id": "`...)), `", "fields": `...)
	start := len(b)
	b = jsonbytes.AppendFields(b, e.Fields)
	if slices.Max(b[start:]) > '~' {
		b = append(b[:start], jsonbytes.Printable(string(b[start:]))...)
	}
	return append(b, "}\n"...)
}

// AppendText appends the entry as a line for people.
func (e *Entry) AppendText(b []byte) []byte {
	if at := time.UnixMilli(int64(e.ID.Ms)); at.Year() > 2000 && at.Year() < 3000 {
		b = at.AppendFormat(b, time.Stamp+"  ")
	}
	return fmt.Appendf(b, "%s  %s\n", e.ID, FormatFields(e.Fields))
}

// FormatFields formats alternating names and values as name=value.
func FormatFields[T ~string | []byte](fields []T) string {
	var pairs []string
	for pair := range slices.Chunk(fields, 2) {
		pairs = append(pairs, quoteIfNeeded(string(pair[0]))+"="+quoteIfNeeded(string(pair[1])))
	}
	return strings.Join(pairs, " ")
}

func quoteIfNeeded(text string) string {
	special := func(r rune) bool { return r == ' ' || r == '=' || r == utf8.RuneError || !strconv.IsPrint(r) }
	if text == "" || text[0] == '"' || strings.ContainsFunc(text, special) {
		return strconv.Quote(text)
	}
	return text
}

// Format appends an entry as a line. It is (*Entry).AppendJSON or (*Entry).AppendText.
type Format func(*Entry, []byte) []byte
