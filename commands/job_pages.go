package commands

import (
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/resp/wire"
)

// XQ.JOBS and XQ.WORKFLOW return their lists in pages: the cursor of the next page, and the rows.

const (
	defaultJobs = 100
	maxJobs     = 1000
	// maxSkippedJobs is how many candidates that are not listed end a page.
	maxSkippedJobs = 1000
	// MaxJobsBytes is the size from which a page gets no further row.
	MaxJobsBytes = 512 << 10
	// LastJobsCursor starts a listing, and ends it.
	LastJobsCursor = "0"
)

var cursorArgument = Argument{Name: "cursor", Type: "string", Token: "CURSOR", Optional: true}

type pageOptions struct {
	count  int64
	cursor []byte
}

// read reads COUNT or CURSOR. Any other option is invalid.
func (o *pageOptions) read(r *optionReader) {
	switch {
	case r.is("count"):
		o.count = min(r.number(1, queueopts.NoLimit), maxJobs)
	case r.is("cursor"):
		o.cursor = r.text()
	default:
		r.invalid = true
	}
}

// page builds the list in a reply.
type page struct {
	c        *Call
	limit, n int64
	skipped  int
	rows     []byte
	last     string // the cursor of the last candidate
	next     string
}

func newPage(c *Call, limit int64) page { return page{c: c, limit: limit, next: LastJobsCursor} }

// admits reports whether the page has room for another candidate. If not, it sets the next cursor.
func (p *page) admits() bool {
	p.c.Cost++
	if p.n < p.limit && p.skipped < maxSkippedJobs && len(p.rows) < MaxJobsBytes {
		return true
	}
	p.next = p.last
	return false
}

func (p *page) reply() {
	c := p.c
	c.Out = wire.AppendBulkString(wire.AppendArray(c.Out, 2), p.next)
	c.Out = append(wire.AppendArray(c.Out, int(p.n)), p.rows...)
}
