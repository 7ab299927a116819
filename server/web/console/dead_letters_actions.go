package console

import (
	"errors"
	"slices"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// handleDeadLetters redrives or deletes the selected dead letters, which may be in several streams.
func handleDeadLetters(r *request) (string, error) {
	keys := r.PostForm["letter"]
	if len(keys) == 0 {
		return "", errors.New("select at least one dead letter")
	}
	clears := r.PostFormValue("do") == "delete"
	if chosen := overview.Count(len(keys), "dead letter", "dead letters"); clears {
		if err := r.confirm("Delete "+chosen+"? Deleted dead letters cannot be redriven.", "Delete "+chosen); err != nil {
			return "", err
		}
	}
	s, deleted := redriver{request: r}, 0
	for _, key := range keys {
		in, id, ok := parseDeadLetterKey(key)
		if !ok {
			return "", errors.New("invalid dead letter reference: " + key)
		}
		if err := r.do("SELECT", in.Database).Err(); err != nil {
			return "", err
		}
		if !clears {
			s.subject = in
			if err := s.all(id, id, func(deadLetter) bool { return true }); err != nil {
				return s.summary(), err
			}
			continue
		}
		n, err := r.do("XDEL", in.Stream, id).Int()
		if err != nil {
			return "", err
		}
		deleted += n
	}
	if clears {
		return "Deleted " + overview.Count(deleted, "dead letter", "dead letters") + ".", nil
	}
	return s.summary(), nil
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
	chosen := overview.Count(len(ids), "dead letter", "dead letters")
	if err := r.confirm("Delete "+chosen+" from "+p.Stream.Short()+"? Deleted dead letters cannot be redriven.", "Delete "+chosen); err != nil {
		return "", err
	}
	deleted := 0
	for part := range slices.Chunk(ids, deadLetterPage) {
		n, err := r.do("XDEL", append([]any{p.Stream}, part...)...).Int()
		deleted += n
		if err != nil {
			return "Deleted " + overview.Count(deleted, "dead letter", "dead letters") + ".", err
		}
	}
	return "Deleted " + overview.Count(deleted, "dead letter", "dead letters") + ".", nil
}
