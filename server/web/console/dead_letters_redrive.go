package console

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// redrive returns dead letters to their original groups: a single one, those with the selected causes, or all.
func redrive(r *request, p subject) (string, error) {
	s := redriver{request: r, subject: p}
	if id := r.PostFormValue("id"); id != "" {
		err := s.all(id, id, func(deadLetter) bool { return true })
		return partly(s.redriven, s.summary(), err)
	}
	to, wants, err := r.selectedDeadLetters(p)
	if err != nil {
		return "", err
	}
	err = s.all("-", to, wants)
	return partly(s.redriven, s.summary(), err)
}

// selectedDeadLetters returns a filter for the dead letters that the form selects, by cause or all. It also returns the ID of the
// newest one as an upper bound, so that dead letters added in the meantime are left alone. A form that showed a count passes its own
// bound.
func (r *request) selectedDeadLetters(p subject) (to string, wants func(deadLetter) bool, err error) {
	newest, err := entriesOf(r.do("XREVRANGE", p.Stream, "+", "-", "COUNT", 1))
	if err != nil || len(newest) == 0 {
		return "", nil, errors.Join(err, errors.New("there are no dead letters"))
	}
	to = newest[0].ID
	if shown := r.PostFormValue("last"); xqreply.IsFullID(shown) {
		to = shown
	}
	words := r.PostForm["cause"]
	switch {
	case r.PostFormValue("all") != "":
		return to, func(deadLetter) bool { return true }, nil
	case len(words) == 0:
		return "", nil, errors.New("select at least one cause")
	}
	chosen := make(map[cause]bool)
	for _, word := range words {
		c, err := unpacked(word)
		if err != nil {
			return "", nil, err
		}
		chosen[c] = true
	}
	return to, func(l deadLetter) bool { return chosen[l.cause] }, nil
}

// redriver sends dead letters back to their consumer groups, and counts the results.
type redriver struct {
	*request
	subject
	redriven int
	readded  int // redriven entries that were gone from their stream, and so were added again
	failed   int
	cause    error     // why some dead letters were not sent
	full     []subject // groups whose streams had no space, so that later dead letters must wait too
}

func (r *redriver) all(from, to string, wants func(deadLetter) bool) error {
	reported := time.Now()
	for more := true; more && r.Context().Err() == nil; {
		page, err := r.do("XRANGE", r.Stream, from, to, "COUNT", deadLetterPage).Slice()
		if err != nil || len(page) == 0 {
			return err
		}
		if err := r.send(redriveRanges(r.Database, page, wants)); err != nil {
			return err
		}
		if time.Since(reported) > time.Second {
			reported = time.Now()
			r.reportProgress("Redrove " + display.Count(r.redriven, "dead letter", "dead letters") + " so far.")
		}
		last, _ := redisconn.Entry(page[len(page)-1])
		from, more = "("+last, len(page) == deadLetterPage
	}
	return nil
}

// redriveRange is a range of a dead-letter stream in which all dead letters of one group are redriven.
type redriveRange struct {
	subject
	first, last string
	entries     []string // the original IDs of the entries
}

func redriveRanges(database int, page []any, wants func(deadLetter) bool) (parts []*redriveRange) {
	open := make(map[subject]*redriveRange)
	for _, raw := range page {
		l, ok := parseDeadLetter(database, raw)
		switch {
		case !ok:
			continue
		case !wants(l):
			delete(open, l.subject)
			continue
		case open[l.subject] == nil:
			open[l.subject] = &redriveRange{subject: l.subject, first: l.ID}
			parts = append(parts, open[l.subject])
		}
		open[l.subject].last = l.ID
		open[l.subject].entries = append(open[l.subject].entries, l.Entry)
	}
	return parts
}

// send redrives the ranges in one pipeline. After each range, it checks which of the original IDs exist: the other jobs are new entries.
func (r *redriver) send(parts []*redriveRange) error {
	parts = slices.DeleteFunc(parts, func(part *redriveRange) bool {
		full := slices.Contains(r.full, part.subject)
		if full {
			r.failed += len(part.entries)
		}
		return full
	})
	var commands [][]any
	for _, part := range parts {
		commands = append(commands, []any{"XQ.REDRIVE", r.Stream, part.Stream, part.Group, part.first, part.last, "COUNT", deadLetterPage})
		for _, id := range part.entries {
			commands = append(commands, []any{"MILLRACE", "COUNT", part.Stream, id, id})
		}
	}
	replies, err := r.pipeline(len(commands), func(i int) []any { return commands[i] })
	if err != nil {
		return err
	}
	for _, part := range parts {
		redrive, counts := replies[0], replies[1:][:len(part.entries)]
		replies = replies[len(counts)+1:]
		moved, err := r.complete(part, redrive)
		left := max(len(part.entries)-moved, 0)
		r.redriven += moved
		r.readded += max(countZeros(counts)-left, 0)
		if left > 0 {
			r.failed += left
			r.cause = cmp.Or(err, r.cause, errNotRedriven)
		}
		if errcode.Is(err, errcode.Full) {
			r.full = append(r.full, part.subject)
		}
	}
	return nil
}

var errNotRedriven = errors.New("the group's FILTER would skip them, later entries have replaced them in a compacted stream, or another client has removed them")

// complete repeats XQ.REDRIVE, given its first reply, until the range ends or a call fails.
func (r *redriver) complete(part *redriveRange, reply *redis.Cmd) (int, error) {
	moved, next, err := xqreply.RedriveOf(reply)
	for next != "" {
		var n int64
		n, next, err = r.xq().Redrive(string(r.Stream), string(part.Stream), string(part.Group), next, part.last, deadLetterPage)
		moved += n
	}
	return int(moved), err
}

func countZeros(replies []*redis.Cmd) (zeros int) {
	for _, reply := range replies {
		if n, err := reply.Int(); err == nil && n == 0 {
			zeros++
		}
	}
	return zeros
}

// summary describes the outcome.
func (r *redriver) summary() string {
	text := "Redrove " + display.Count(r.redriven, "dead letter", "dead letters") + "."
	if r.redriven > r.readded {
		text += whenReleased
	}
	if r.readded > 0 {
		text += " Of these, " + display.Count(r.readded, "entry was", "entries were") +
			" no longer in the stream and had to be added again, so every consumer group of the stream receives the new entries."
	}
	if r.failed > 0 {
		text += " " + display.Count(r.failed, "dead letter", "dead letters") + " could not be redriven: " + withoutCode(r.cause)
	}
	return text
}
