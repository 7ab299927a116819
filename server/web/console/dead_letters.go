package console

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// deadLetter is an entry of a dead-letter stream: the copy of an entry that a consumer group failed to process.
type deadLetter struct {
	ID       string
	Entry    string       // ID of the original entry
	Reported display.Text // the error as the consumer reported it
	cause
}

// cause is the reason why a group dead-lettered entries. The table of causes and all actions on its rows compare this same value.
type cause struct {
	subject
	Error  display.Text // the message of the error that the consumer reported, after mask
	Reason display.Text // "deliveries", "fatal" or "expired"; set only if there is no Error
}

// deadLetterFields are the trailing fields of every dead letter.
var deadLetterFields = []string{"dead-stream", "dead-group", "dead-id", "dead-consumer", "dead-deliveries", "dead-delivered", "dead-reason", "dead-error"}

// parseDeadLetter parses an entry as a dead letter. ok is false if it is not one.
func parseDeadLetter(database int, raw any) (l deadLetter, ok bool) {
	id, texts := redisconn.Entry(raw)
	own := len(texts) - 2*len(deadLetterFields)
	if own < 0 {
		return l, false
	}
	values := make([]display.Text, len(deadLetterFields))
	for i, name := range deadLetterFields {
		if textOf(texts[own+2*i]) != display.Text(name) {
			return l, false
		}
		values[i] = textOf(texts[own+2*i+1])
	}
	l = deadLetter{id, string(values[2]), values[7], cause{subject: subject{database, values[0], values[1]}, Error: mask(messageOf(values[7]))}}
	if l.Error == "" || values[6] == "expired" {
		l.Error, l.Reason = "", values[6]
	}
	return l, true
}

// Says describes the cause.
func (c cause) Says() string {
	switch {
	case c.Error != "":
		return c.Error.String()
	case c.Reason == "fatal":
		return "rejected by a consumer, with no error message"
	case c.Reason == "expired":
		return "expired before it was finished (EXPIRE)"
	}
	return "delivery limit reached"
}

// Says describes why this entry was dead-lettered, without masking.
func (l deadLetter) Says() string {
	if l.Reason != "" {
		return l.cause.Says()
	}
	return abridge(messageOf(l.Reported), maxCause).String()
}

// Trace returns the whole error as a block, or "" if Says shows all of it.
func (l deadLetter) Trace() string {
	if l.Reason == "" && l.Reported == abridge(messageOf(l.Reported), maxCause) {
		return ""
	}
	return blockOf(abridge(l.Reported, 8*maxMasked))
}

// Packed encodes the cause as a single form value.
func (c cause) Packed() string {
	q := c.query()
	q.Set("error", string(c.Error))
	q.Set("reason", string(c.Reason))
	return q.Encode()
}

func unpacked(word string) (c cause, err error) {
	q, err := url.ParseQuery(word)
	if err != nil {
		return c, err
	}
	db, err := strconv.Atoi(q.Get("db"))
	return cause{subject{db, display.Text(q.Get("key")), display.Text(q.Get("group"))}, display.Text(q.Get("error")), display.Text(q.Get("reason"))}, err
}

// causeCount is a cause with its number of dead letters.
type causeCount struct {
	cause
	Letters int
	Last    string // ID of the newest dead letter
	Example string // the unmasked error of the newest dead letter
	Varies  bool   // the unmasked errors differ
}

// with counts one more dead letter, which is older than those counted so far.
func (c causeCount) with(l deadLetter) causeCount {
	if c.Letters == 0 {
		c = causeCount{cause: l.cause, Last: l.ID, Example: l.Says()}
	}
	c.Letters++
	c.Varies = c.Varies || l.Says() != c.Example
	return c
}

// Says describes the cause. If all its dead letters have the same error, there is nothing to mask.
func (c causeCount) Says() string {
	if c.Varies {
		return c.cause.Says()
	}
	return c.Example
}

// deadLetterSummary groups the entries of a dead-letter stream by cause.
type deadLetterSummary struct {
	Causes  []causeCount // most frequent first
	Others  int          // number of causes omitted from the page
	Now     time.Time    // in the viewer's time zone
	Counted int
	Partly  bool // older dead letters were not counted
	MaySend bool // the user may redrive dead letters (XQ.REDRIVE)
}

const (
	// deadLetterPage is the number of dead letters read at a time. They may be large.
	deadLetterPage = 250
	// maxDeadLetters is the maximum number of dead letters that the page counts, newest first.
	maxDeadLetters = 20_000
	maxCauses      = 20
)

// summarizeDeadLetters counts the dead letters of a stream by cause. It returns nil if the newest entry is not a dead letter.
func (r *request) summarizeDeadLetters(p subject) (*deadLetterSummary, error) {
	count, counts, from := 1, map[cause]causeCount{}, "+"
	found := &deadLetterSummary{Partly: true, Now: r.now()}
	for until := time.Now().Add(searchTimeout); found.Counted < maxDeadLetters && time.Now().Before(until); count = deadLetterPage {
		page, err := r.do("XREVRANGE", p.Stream, from, "-", "COUNT", count).Slice()
		if err != nil {
			return nil, err
		}
		for _, raw := range page {
			l, ok := parseDeadLetter(p.Database, raw)
			if !ok && found.Counted == 0 {
				return nil, nil
			}
			if ok {
				counts[l.cause] = counts[l.cause].with(l)
				found.Counted++
			}
		}
		found.Partly = len(page) == count
		if !found.Partly {
			break
		}
		id, _ := redisconn.Entry(page[count-1])
		from = "(" + id
	}
	if found.Counted == 0 {
		return nil, nil
	}
	for _, c := range counts {
		found.Causes = append(found.Causes, c)
	}
	slices.SortFunc(found.Causes, func(a, b causeCount) int {
		return cmp.Or(cmp.Compare(b.Letters, a.Letters), cmp.Compare(b.Last, a.Last))
	})
	found.MaySend = r.may("XQ.REDRIVE", p.Stream, found.Causes[0].Stream, found.Causes[0].Group, "-", "+")
	shown := min(len(found.Causes), maxCauses)
	found.Causes, found.Others = found.Causes[:shown], len(found.Causes)-shown
	return found, nil
}
