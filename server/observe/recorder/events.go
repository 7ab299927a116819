package recorder

import (
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redact"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// Note records an event on this node. The event's text is the node's address followed by text, for example "started".
func (r *Recorder) Note(text string, bad bool) {
	_, addr := r.o.Node()
	r.note(addr+" "+text, bad)
}

// Stopped records that the node has stopped, with its error if it failed, and flushes the history.
func (r *Recorder) Stopped(err error) {
	text := "stopped"
	if err != nil {
		text += ": " + err.Error()
	}
	r.Note(text, err != nil)
	_ = r.o.History.SaveUsers(r.o.Seen()) // a full disk was already logged
	_ = r.o.History.Close()
}

// Seen returns each user's last activity, as persisted before this process started.
func (r *Recorder) Seen() stats.Seen {
	seen, known := r.o.History.Users()
	if !known {
		seen.Since = now()
	}
	return seen
}

func (r *Recorder) note(text string, bad bool) {
	r.o.History.Note(stats.Annotation{At: now(), Text: redact.Text(text), Bad: bad})
}

// now returns the current time, truncated to the precision of events on disk.
func now() time.Time { return time.UnixMilli(time.Now().UnixMilli()) }

// Mark records a user's annotation on all nodes, so that it is available when this node is down. Run sends it to the others.
func (r *Recorder) Mark(text, user string) {
	text = redact.Text(text)
	if user != "" {
		text += " (" + user + ")"
	}
	m := overview.Event{At: now(), Text: display.Text(text)}
	r.o.History.Note(stats.Annotation{At: m.At, Text: text})
	select {
	case r.marks <- m:
	default: // the queue is full: annotations at such a rate are not worth sending
	}
}

// sameWithin is the maximum time between two nodes' records of the same event.
const sameWithin = 10 * time.Second

// mergeEvents sorts the events of several nodes, and removes duplicates.
func mergeEvents(marks []overview.Event) []overview.Event {
	slices.SortStableFunc(marks, func(a, b overview.Event) int { return a.At.Compare(b.At) })
	var joined []overview.Event
	for _, m := range marks {
		same := func(o overview.Event) bool { return o.Text == m.Text && m.At.Sub(o.At) < sameWithin }
		if !slices.ContainsFunc(joined[max(len(joined)-100, 0):], same) {
			joined = append(joined, m)
		}
	}
	return joined
}
