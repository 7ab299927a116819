package console

import (
	"cmp"
	"errors"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq/plan"
	"github.com/millrace-io/millrace/streams"
)

// redrive returns dead letters to their original groups: a single one, those with the selected causes, or all.
func redrive(r *request, p subject) (string, error) {
	letters, err := r.selectedDeadLetters(p)
	if err != nil {
		return "", err
	}
	done, err := r.redriveLetters(letters)
	return partly(done.Entries, describeRedrive(done), err)
}

func (r *request) redriveLetters(letters plan.Letters) (plan.Result, error) {
	planner, reported := r.planner(), time.Now()
	planner.Progress = func(n int) {
		if time.Since(reported) > time.Second {
			reported = time.Now()
			r.reportProgress("Redrove " + display.Count(n, "dead letter", "dead letters") + " so far.")
		}
	}
	p, err := planner.Redrive(letters)
	if err != nil {
		return plan.Result{}, err
	}
	return p.Run()
}

// oneLetter selects a dead letter by its ID.
func oneLetter(dlq display.Text, text string) (plan.Letters, error) {
	id, ok := streams.ParseID([]byte(text), 0)
	if !ok || !xqreply.IsFullID(text) {
		return plan.Letters{}, errors.New("invalid dead letter ID: " + display.Text(text).Short())
	}
	return plan.Letters{DLQ: string(dlq), From: id, To: id}, nil
}

// selectedDeadLetters returns the dead letters that the form selects: by ID, by cause, or all. A form
// that showed a count passes the newest ID, so that later ones are left alone.
func (r *request) selectedDeadLetters(p subject) (plan.Letters, error) {
	if id := r.PostFormValue("id"); id != "" {
		return oneLetter(p.Stream, id)
	}
	letters := plan.Letters{DLQ: string(p.Stream), To: streams.MaxID}
	if n, err := r.do("XLEN", p.Stream).Int(); err == nil && n == 0 {
		return letters, errors.New("there are no dead letters")
	}
	if shown := r.PostFormValue(lastField); xqreply.IsFullID(shown) {
		letters.To, _ = streams.ParseID([]byte(shown), 0)
	}
	words := r.PostForm["cause"]
	switch {
	case r.PostFormValue("all") != "":
		return letters, nil
	case len(words) == 0:
		return letters, errors.New("select at least one cause")
	}
	chosen := make(map[cause]bool)
	for _, word := range words {
		c, err := unpacked(word)
		if err != nil {
			return letters, err
		}
		chosen[c] = true
	}
	letters.Wants = func(l plan.DeadLetter) bool {
		texts := make([]any, len(l.Fields))
		for i, field := range l.Fields {
			texts[i] = string(field)
		}
		parsed, ok := parseDeadLetter(p.Database, []any{l.ID, texts})
		return ok && chosen[parsed.cause]
	}
	return letters, nil
}

var errNotRedriven = errors.New("the group's FILTER would skip them, or later entries have replaced them in a compacted stream")

// describeRedrive describes the outcome of a redrive.
func describeRedrive(done plan.Result) string {
	text := "Redrove " + display.Count(done.Entries, "dead letter", "dead letters") + "."
	if done.Entries > done.Readded {
		text += whenReleased
	}
	text += done.ReaddedNote()
	if done.Kept > 0 {
		text += " " + display.Count(done.Kept, "dead letter", "dead letters") + " could not be redriven: " + withoutCode(cmp.Or(done.Cause, errNotRedriven))
	}
	return text
}
