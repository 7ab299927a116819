package console

import (
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// entry is an entry of a stream.
type entry struct {
	ID     string
	Fields []field
}

type field struct {
	Name, Value display.Text
	Found       bool // the field matches the search
	// Indented and Compact are the value as formatted JSON, or "" if it is not JSON. Only Brief and Whole set them.
	Indented, Compact string
	Block             string // the value in lines, if it is a trace. Whole sets it
}

// entriesOf parses an XRANGE reply.
func entriesOf(reply *redis.Cmd) ([]entry, error) {
	all, err := reply.Slice()
	if err != nil {
		return nil, err
	}
	entries := make([]entry, len(all))
	for i := range all {
		entries[i] = entryOf(all[i])
	}
	return entries, nil
}

// entryOf parses an entry in a reply.
func entryOf(raw any) entry {
	id, texts := redisconn.Entry(raw)
	e := entry{ID: id, Fields: make([]field, len(texts)/2)}
	for i := range e.Fields {
		e.Fields[i] = field{Name: textOf(texts[2*i]), Value: textOf(texts[2*i+1])}
	}
	return e
}

// entryWith returns an entry without an ID, for alternating names and values.
func entryWith(fields [][]byte) (e entry) {
	for i := 0; i < len(fields); i += 2 {
		e.Fields = append(e.Fields, field{Name: display.Text(fields[i]), Value: display.Text(fields[i+1])})
	}
	return e
}

func textOf(raw any) display.Text {
	text, _ := raw.(string)
	return display.Text(text)
}

// entry reads one entry. It returns nil if the stream does not have the entry.
func (r *request) entry(p subject, id string) (*entry, error) {
	all, err := entriesOf(r.do("XRANGE", p.Stream, id, id))
	if err != nil || len(all) == 0 {
		return nil, err
	}
	return &all[0], nil
}

// timeOf formats the time in an ID, in the time zone of now. It returns "" if the ID is not a timestamp, since clients may choose any ID.
func timeOf(id string, now time.Time) string {
	ms, _, _ := strings.Cut(id, "-")
	at, err := strconv.ParseInt(ms, 10, 64)
	if err != nil || at < firstTime || at > lastTime {
		return ""
	}
	switch t := time.UnixMilli(at).In(now.Location()); {
	case t.Format(time.DateOnly) == now.Format(time.DateOnly):
		return t.Format(time.TimeOnly)
	case t.Year() == now.Year():
		return t.Format("2 Jan 15:04:05")
	default:
		return t.Format("2 Jan 2006 15:04")
	}
}

// timeAt formats a time in Unix ms. It returns "" for 0.
func timeAt(ms int64, now time.Time) string { return timeOf(strconv.FormatInt(ms, 10), now) }

// IDs outside this range, the years 2001 to 2286, are not treated as timestamps.
const firstTime, lastTime = 1_000_000_000_000, 9_999_999_999_999

// Brief returns the fields, truncated for a row in a list.
func (e entry) Brief() []field {
	const fields, bytes, indented = 12, 160, 2000
	brief := make([]field, 0, fields)
	for _, f := range e.Fields {
		if len(brief) == fields && !f.Found {
			continue
		}
		if f.Name == errorField && !f.Found {
			f.Value = messageOf(f.Value)
		}
		if len(brief) < fields && isJSON(f.Value) {
			f.Indented, f.Compact = formatJSON(f.Value, "  ", indented), formatJSON(f.Value, "", bytes)
		}
		f.Name, f.Value = abridge(f.Name, bytes), abridge(f.Value, bytes)
		brief = append(brief, f)
	}
	return brief
}

// Whole returns all fields, truncating values that are too long for a page.
func (e entry) Whole() []field {
	const bytes = 20_000
	budget := 10 * bytes // for all formatted values together, because indentation multiplies their size
	whole := append([]field(nil), e.Fields...)
	for i, f := range whole {
		total := " (" + display.Bytes(int64(len(f.Value))) + " total)"
		if budget > 0 && isJSON(f.Value) {
			text := formatJSON(f.Value, "  ", 2*bytes)
			if strings.HasSuffix(text, "…") {
				text += total
			}
			whole[i].Indented = text
			budget -= len(text)
		}
		if len(f.Value) > bytes {
			whole[i].Value = abridge(f.Value, bytes) + display.Text(total)
		}
		if f.Name == errorField && strings.Contains(string(f.Value), "\n") {
			whole[i].Block = blockOf(whole[i].Value)
		}
	}
	return whole
}

// abridge truncates text to at most limit bytes plus an ellipsis, without splitting a character.
func abridge(text display.Text, limit int) display.Text {
	if len(text) <= limit {
		return text
	}
	return clip.Text(text, limit) + "…"
}

// Command returns an XADD command that adds the entry again.
func (e entry) Command(stream display.Text) string {
	words := []string{"XADD", quoted(string(stream)), "*"}
	for _, f := range e.Fields {
		words = append(words, quoted(string(f.Name)), quoted(string(f.Value)))
	}
	return strings.Join(words, " ")
}
