package console

import (
	"net/http"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/web/loopback"
)

// entryPage shows one entry. It has its own URL, so it can be shared and is not displaced by new entries.
type entryPage struct {
	subject
	*opened
	ID            string
	Gone          bool // the stream no longer has the entry
	Before, After string
	Stands        []entryStatus
}

// opened is the entry that a page shows. The page keeps showing it after it is removed from the stream.
type opened struct {
	entry
	IsLetter bool
	cause    cause // why the entry was dead-lettered
}

var errEntryID = loopback.Refuse(http.StatusBadRequest, "Invalid entry ID: expected two numbers, such as 1797935215140-0.")

func loadEntry(r *request) (string, any, error) {
	p, err := r.subject()
	if err != nil {
		return "", nil, err
	}
	page := &entryPage{subject: p.To(""), ID: r.URL.Query().Get("id")}
	if !xqreply.IsFullID(page.ID) {
		return "", nil, errEntryID
	}
	found, err := r.do("XRANGE", p.Stream, page.ID, page.ID).Slice()
	if err != nil {
		return "", nil, err
	}
	if len(found) > 0 {
		l, isLetter := parseDeadLetter(p.Database, found[0])
		r.opened = &opened{entryOf(found[0]), isLetter, l.cause}
	}
	page.opened, page.Gone = r.opened, len(found) == 0
	if page.Before, err = r.neighbour(p, "XREVRANGE", page.ID, "-"); err != nil {
		return "", nil, err
	}
	if page.After, err = r.neighbour(p, "XRANGE", page.ID, "+"); err != nil {
		return "", nil, err
	}
	if page.Gone {
		page.Stands = r.recordedStatuses(p, page.ID)
	} else {
		page.Stands, err = r.entryStatuses(p, page.ID)
	}
	return "Entry " + page.ID + " of " + p.Stream.Short(), page, err
}

// neighbour returns the ID of the adjacent entry in one direction, or "" if there is none.
func (r *request) neighbour(p subject, command, id, end string) (string, error) {
	found, err := r.do(command, p.Stream, "("+id, end, "COUNT", 1).Slice()
	if err != nil || len(found) == 0 {
		return "", err
	}
	next, _ := redisconn.Entry(found[0])
	return next, nil
}

// Known reports whether the page has the entry, even if the stream no longer does.
func (page *entryPage) Known() bool { return page.opened != nil }

// MaySend reports whether the entry is a dead letter that the user may redrive.
func (page *entryPage) MaySend(v *view) bool {
	return page.IsLetter && v.May("XQ.REDRIVE", page.Stream, page.cause.Stream, page.cause.Group, page.ID, page.ID)
}
