package console

import (
	"cmp"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/loopback"
	"github.com/millrace-io/millrace/server/xq"
)

// deadLettersPage is the data of the page that lists all dead letters.
type deadLettersPage struct {
	pageURL
	InAll    int
	Queues   int             // number of dead-letter streams
	Causes   []causeRow      // across all streams, most frequent first
	Partly   bool            // the causes of older dead letters were not counted
	Shown    []deadLetterRow // newest first
	Opened   *openDeadLetter
	Gone     bool      // the dead letter to open no longer exists
	Text     string    // filter on the content of the dead letters
	Only     *causeRow // the row of Causes whose dead letters are listed; nil to list all
	More     string    // ID before which the next page starts; "" on the last page
	MaySend  bool      // the user may redrive at least one of the listed dead letters
	MayClear bool
}

// causeRow is a cause with its count in one dead-letter stream.
type causeRow struct {
	causeCount
	In                subject // the dead-letter stream
	MaySend, MayClear bool
}

// deadLetterRow is a dead letter on the page.
type deadLetterRow struct {
	deadLetter
	In        subject // the dead-letter stream
	Own       entry   // the original fields, without the dead-letter metadata
	Consumer  display.Text
	Times     display.Text // delivery count
	Delivered string       // time of the last delivery
	At        string       // time at which the entry was dead-lettered
}

// openDeadLetter is the dead letter that is shown in full.
type openDeadLetter struct {
	deadLetterRow
	MaySend, MayClear bool
	Close             string // URL of the page with the dead letter closed
}

// maxDeadLetterStreams is the maximum number of dead-letter streams that the page reads.
const maxDeadLetterStreams = 20

func loadDeadLetters(r *request) (string, any, error) {
	report, err := r.report()
	if err != nil {
		return "", nil, err
	}
	q := r.URL.Query()
	page := &deadLettersPage{pageURL: pageURL{r.URL}, InAll: countDeadLetters(report), Text: strings.TrimSpace(q.Get("text"))}
	if page.Only, err = causeRowOf(q); err != nil {
		return "", nil, err
	}
	page.Queues = len(report.DeadLetters)
	for _, s := range report.DeadLetters[:min(len(report.DeadLetters), maxDeadLetterStreams)] {
		if err := page.add(r, subjectOf(s.Database, s.Stream, ""), q.Get("before")); err != nil && !isNoPerm(err) {
			return "", nil, err
		}
	}
	slices.SortStableFunc(page.Causes, func(a, b causeRow) int { return cmp.Compare(b.Letters, a.Letters) })
	slices.SortStableFunc(page.Shown, func(a, b deadLetterRow) int { return compareIDs(b.ID, a.ID) })
	// Dead letters beyond the end of an unfinished scan are on the next page.
	page.Shown = slices.DeleteFunc(page.Shown, func(l deadLetterRow) bool { return compareIDs(l.ID, page.More) < 0 })
	if len(page.Shown) >= maxShownEntries {
		page.Shown = page.Shown[:maxShownEntries]
		page.More = page.Shown[maxShownEntries-1].ID
	}
	if err := page.open(r, q.Get("open")); err != nil {
		return "", nil, err
	}
	return "Dead letters", page, nil
}

// List returns the URL of the page that lists the row's dead letters.
func (c causeRow) List() string {
	return "/letters?" + url.Values{"queue": {c.In.In()}, "cause": {c.Packed()}}.Encode() + "#letters"
}

// causeRowOf parses the query of List. It returns nil if the query names no cause.
func causeRowOf(q url.Values) (*causeRow, error) {
	if !q.Has("cause") {
		return nil, nil
	}
	c, badCause := unpacked(q.Get("cause"))
	in, badQueue := unpacked(q.Get("queue"))
	if badCause != nil || badQueue != nil {
		return nil, loopback.Refuse(http.StatusBadRequest, "The URL has an invalid cause.")
	}
	return &causeRow{causeCount: causeCount{cause: c, Example: c.Says()}, In: in.subject}, nil
}

// countDeadLetters returns the total length of all dead-letter streams.
func countDeadLetters(report *overview.Report) (n int) {
	for _, s := range report.DeadLetters {
		n += int(s.Length)
	}
	return n
}

// add adds the causes and the newest entries of a dead-letter stream.
func (page *deadLettersPage) add(r *request, in subject, before string) error {
	if err := r.do("SELECT", in.Database).Err(); err != nil {
		return err
	}
	found, err := r.summarizeDeadLetters(in)
	if err != nil || found == nil {
		return err
	}
	mayClear := r.may("XDEL", in.Stream, "0-1")
	for _, c := range found.Causes {
		page.Causes = append(page.Causes, causeRow{c, in, found.MaySend, mayClear})
		if page.Only != nil && page.Only.In == in && page.Only.cause == c.cause {
			page.Only.causeCount = c
		}
	}
	page.Partly = page.Partly || found.Partly || found.Others > 0
	page.MaySend, page.MayClear = page.MaySend || found.MaySend, page.MayClear || mayClear
	if page.Only != nil && page.Only.In != in {
		return nil
	}
	return page.list(r, in, before)
}

// list adds the newest dead letters of a stream that match the page's filters.
func (page *deadLettersPage) list(r *request, in subject, before string) error {
	s, err := newSearch("", page.Text, "", r.zone)
	if err != nil {
		return err
	}
	if xqreply.IsFullID(before) {
		s.Next = "(" + before
	}
	err = s.each(r, in, func(raw any) bool {
		l, ok := deadLetterRowOf(in, raw, r.now())
		if !ok || page.Only != nil && l.cause != page.Only.cause {
			return false
		}
		s.mark(&l.Own)
		page.Shown = append(page.Shown, l)
		return true
	})
	if end, unfinished := strings.CutPrefix(s.Next, "("); unfinished && compareIDs(end, page.More) > 0 {
		page.More = end
	}
	return err
}

// open loads the dead letter named in the URL, to show it in full. It stays on the page when newer dead letters arrive.
func (page *deadLettersPage) open(r *request, key string) error {
	in, id, ok := parseDeadLetterKey(key)
	if !ok {
		return nil
	}
	if err := r.do("SELECT", in.Database).Err(); err != nil {
		return err
	}
	found, err := r.do("XRANGE", in.Stream, id, id).Slice()
	if err != nil || len(found) == 0 {
		page.Gone = true
		return err
	}
	if l, ok := deadLetterRowOf(in, found[0], r.now()); ok {
		page.Opened = &openDeadLetter{l, r.may("XQ.REDRIVE", in.Stream, l.Stream, l.Group, "-", "+"), r.may("XDEL", in.Stream, id), page.With("open", "")}
	}
	return nil
}

// deadLetterRowOf parses an entry of a dead-letter stream.
func deadLetterRowOf(in subject, raw any, now time.Time) (s deadLetterRow, ok bool) {
	l, ok := parseDeadLetter(in.Database, raw)
	if !ok {
		return s, false
	}
	own, report, _ := xqreply.SplitDeadLetter(xq.FieldsOf(raw))
	e, end := entryWith(own), entryWith(report).Fields
	e.ID = l.ID
	times := end[4].Value
	if times == display.Text(strconv.FormatInt(math.MaxInt64, 10)) { // the job was parked below feature level 7
		times = notKnown
	}
	return deadLetterRow{l, in, e, end[3].Value, times, timeOf(string(end[5].Value), now), cmp.Or(timeOf(l.ID, now), l.ID)}, true
}

// Key identifies the dead letter in a URL or a form.
func (r deadLetterRow) Key() string {
	q := r.In.query()
	q.Set("id", r.ID)
	return q.Encode()
}

// parseDeadLetterKey parses the result of Key.
func parseDeadLetterKey(key string) (in subject, id string, ok bool) {
	q, err := url.ParseQuery(key)
	if err != nil || !xqreply.IsFullID(q.Get("id")) {
		return in, "", false
	}
	c, err := unpacked(key)
	return c.subject, q.Get("id"), err == nil
}

// Was returns the URL of the original entry.
func (r deadLetterRow) Was() string { return r.subject.Entry(r.Entry) }

// IsOpen reports whether s is the dead letter that is shown in full.
func (page *deadLettersPage) IsOpen(s deadLetterRow) bool {
	return page.Opened != nil && page.Opened.Key() == s.Key()
}

// each offers the newest matching entries to take, until it has taken a full page or searchTimeout has passed.
func (s *search) each(r *request, p subject, take func(raw any) bool) error {
	n := 0
	for until := time.Now().Add(searchTimeout); s.Next != "" && n < maxShownEntries && time.Now().Before(until); {
		page, filtered := s.filteredPage(r, p, maxShownEntries)
		if !filtered {
			var err error
			if page, err = s.page(r, p, s.pageSize).Slice(); err != nil {
				return err
			}
			s.advance(page, s.pageSize)
		}
		for _, raw := range page {
			if n < maxShownEntries && (filtered || s.matches(raw)) && take(raw) {
				n++
			}
		}
	}
	return nil
}

// compareIDs compares two entry IDs.
func compareIDs(a, b string) int {
	ams, aseq, _ := strings.Cut(a, "-")
	bms, bseq, _ := strings.Cut(b, "-")
	return cmp.Or(cmp.Compare(len(ams), len(bms)), cmp.Compare(ams, bms), cmp.Compare(len(aseq), len(bseq)), cmp.Compare(aseq, bseq))
}
