package console

import (
	"errors"
	"slices"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// handleDeadLetters redrives or deletes the selected dead letters, which may be in several streams.
func handleDeadLetters(r *request) (string, error) {
	var selected []deadLetterRef
	for _, key := range r.PostForm["letter"] {
		in, id, ok := parseDeadLetterKey(key)
		if !ok {
			return "", errors.New("invalid dead letter reference: " + key)
		}
		selected = append(selected, deadLetterRef{in, id})
	}
	if len(selected) == 0 {
		return "", errors.New("select at least one dead letter")
	}
	if r.PostFormValue("do") == "delete" {
		return r.deleteSelected(selected)
	}
	s := redriver{request: r}
	for _, l := range selected {
		s.subject = l.in
		err := r.do("SELECT", l.in.Database).Err()
		if err == nil {
			err = s.all(l.id, l.id, func(deadLetter) bool { return true })
		}
		if err != nil {
			return partly(s.redriven, s.summary(), err)
		}
	}
	return s.summary(), nil
}

// deadLetterRef is an entry of a dead-letter stream.
type deadLetterRef struct {
	in subject
	id string
}

func (r *request) deleteSelected(selected []deadLetterRef) (_ string, err error) {
	for _, l := range selected {
		if !r.may("XDEL", l.in.Stream, l.id) {
			return "", errors.New("nothing was deleted: you have no permission to delete entries of " + l.in.Stream.Short())
		}
	}
	count := display.Count(len(selected), "dead letter", "dead letters")
	if err := r.confirm("Delete "+count+"? Deleted dead letters cannot be redriven.", "Delete "+count); err != nil {
		return "", err
	}
	deleted := 0
	for _, l := range selected {
		var n int
		err = r.do("SELECT", l.in.Database).Err()
		if err == nil {
			n, err = r.do("XDEL", l.in.Stream, l.id).Int()
		}
		if err != nil {
			break
		}
		deleted += n
	}
	return partly(deleted, "Deleted "+display.Count(deleted, "dead letter", "dead letters")+".", err)
}

// deleteDeadLetters deletes the entries of a dead-letter stream that have the selected causes, or all of them.
func deleteDeadLetters(r *request, p subject) (string, error) {
	to, wants, err := r.selectedDeadLetters(p)
	if err != nil {
		return "", err
	}
	var ids []any
	for from, more := "-", true; more && r.Context().Err() == nil; {
		page, err := r.do("XRANGE", p.Stream, from, to, "COUNT", deadLetterPage).Slice()
		if err != nil {
			return "", err
		}
		for _, raw := range page {
			if l, ok := parseDeadLetter(p.Database, raw); ok && wants(l) {
				ids = append(ids, l.ID)
			}
		}
		more = len(page) == deadLetterPage
		if more {
			last, _ := redisconn.Entry(page[len(page)-1])
			from = "(" + last
		}
	}
	if len(ids) == 0 {
		return "", errors.New("no dead letters match")
	}
	chosen := display.Count(len(ids), "dead letter", "dead letters")
	if err := r.confirm("Delete "+chosen+" from "+p.Stream.Short()+"? Deleted dead letters cannot be redriven.", "Delete "+chosen); err != nil {
		return "", err
	}
	deleted := 0
	for part := range slices.Chunk(ids, deadLetterPage) {
		n, err := r.do("XDEL", append([]any{p.Stream}, part...)...).Int()
		deleted += n
		if err != nil {
			return partly(deleted, "Deleted "+display.Count(deleted, "dead letter", "dead letters")+".", err)
		}
	}
	return "Deleted " + display.Count(deleted, "dead letter", "dead letters") + ".", nil
}
