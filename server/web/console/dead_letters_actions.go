package console

import (
	"cmp"
	"errors"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/xq/plan"
)

// handleDeadLetters redrives or deletes the selected dead letters, which may be in several streams.
func handleDeadLetters(r *request) (string, error) {
	var selected []plan.LetterRef
	for _, key := range r.PostForm["letter"] {
		in, id, ok := parseDeadLetterKey(key)
		if !ok {
			return "", errors.New("invalid dead letter reference: " + key)
		}
		selected = append(selected, plan.LetterRef{Database: in.Database, DLQ: string(in.Stream), ID: id})
	}
	if len(selected) == 0 {
		return "", errors.New("select at least one dead letter")
	}
	if r.PostFormValue("do") == "delete" {
		return r.deleteSelected(selected)
	}
	var total plan.Result
	for _, l := range selected {
		done, err := r.redriveNamed(l)
		total.Entries, total.Readded, total.Kept = total.Entries+done.Entries, total.Readded+done.Readded, total.Kept+done.Kept
		total.Cause = cmp.Or(total.Cause, done.Cause)
		if err != nil {
			return partly(total.Entries, describeRedrive(total), err)
		}
	}
	return describeRedrive(total), nil
}

func (r *request) redriveNamed(l plan.LetterRef) (plan.Result, error) {
	letter, err := oneLetter(display.Text(l.DLQ), l.ID)
	if err := cmp.Or(err, r.do("SELECT", l.Database).Err()); err != nil {
		return plan.Result{}, err
	}
	return r.redriveLetters(letter)
}

func (r *request) deleteSelected(selected []plan.LetterRef) (string, error) {
	for _, l := range selected {
		if !r.may("XDEL", l.DLQ, l.ID) {
			return "", errors.New("nothing was deleted: you have no permission to delete entries of " + display.Text(l.DLQ).Short())
		}
	}
	return r.deleteLetters(r.planner().DeleteNamedLetters(selected), "")
}

// deleteDeadLetters deletes the entries of a dead-letter stream that have the selected causes, or all of them.
func deleteDeadLetters(r *request, p subject) (string, error) {
	letters, err := r.selectedDeadLetters(p)
	if err != nil {
		return "", err
	}
	deletion, err := r.planner().DeleteDeadLetters(letters)
	if err != nil || deletion.Entries.N == 0 {
		return "", cmp.Or(err, errors.New("no dead letters match"))
	}
	return r.deleteLetters(deletion, " from "+p.Stream.Short())
}

func (r *request) deleteLetters(deletion plan.Plan, from string) (string, error) {
	count := deletion.Entries.Of("dead letter", "dead letters")
	done, err := r.apply(deletion, "Delete "+count+from+"?", "Delete "+count)
	return partly(done.Entries, "Deleted "+display.Count(done.Entries, "dead letter", "dead letters")+".", err)
}
