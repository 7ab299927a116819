package console

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/millrace-io/millrace/internal/front/overview"
)

// lettersPage is the content of the page of all dead letters.
type lettersPage struct {
	address
	InAll    int
	Causes   []causeOf    // of all streams, those with the most letters first
	Partly   bool         // there are older letters, of which the causes were not counted
	Shown    []deadLetter // the newest first
	Opened   *openLetter
	Text     string // what the shown letters contain
	More     string // the ID before which the list goes on; "": it ends here
	MaySend  bool   // some of the shown letters
	MayClear bool
}

// causeOf is a cause with its letters in a dead-letter stream.
type causeOf struct {
	causeCount
	In                subject // the dead-letter stream
	MaySend, MayClear bool
}

// deadLetter is a dead letter on the page.
type deadLetter struct {
	letter
	In        subject // the dead-letter stream
	Own       entry   // without the fields that say how it died
	Consumer  overview.Text
	Times     overview.Text // how often it was delivered
	Delivered string        // the last time
}

// openLetter is the dead letter that is shown whole.
type openLetter struct {
	deadLetter
	MaySend, MayClear bool
	Close             string // the address of the page without it
}

// maxLetterStreams is of how many dead-letter streams the page shows letters.
const maxLetterStreams = 20

func loadLetters(r *request) (string, any, error) {
	report, err := r.report()
	if err != nil {
		return "", nil, err
	}
	q := r.URL.Query()
	page := &lettersPage{address: address{r.URL}, InAll: lettersIn(report), Text: strings.TrimSpace(q.Get("text"))}
	for _, s := range report.Letters[:min(len(report.Letters), maxLetterStreams)] {
		if err := page.add(r, subjectOf(s.Database, s.Stream, ""), q.Get("before")); err != nil && !mayNot(err) {
			return "", nil, err
		}
	}
	slices.SortStableFunc(page.Causes, func(a, b causeOf) int { return cmp.Compare(b.Letters, a.Letters) })
	slices.SortStableFunc(page.Shown, func(a, b deadLetter) int { return compareIDs(b.ID, a.ID) })
	if len(page.Shown) > maxShownEntries {
		page.Shown = page.Shown[:maxShownEntries]
	}
	if len(page.Shown) == maxShownEntries {
		page.More = page.Shown[maxShownEntries-1].ID
	}
	if err := page.open(r, q.Get("open")); err != nil {
		return "", nil, err
	}
	return page.Says(), page, nil
}

// lettersIn counts the letters of all dead-letter streams.
func lettersIn(report *overview.Report) (n int) {
	for _, s := range report.Letters {
		n += int(s.Length)
	}
	return n
}

// add adds the causes and the newest letters of a dead-letter stream.
func (page *lettersPage) add(r *request, in subject, before string) error {
	if _, err := r.do("SELECT", in.Database); err != nil {
		return err
	}
	found, err := r.letters(in)
	if err != nil || found == nil {
		return err
	}
	mayClear := r.may("XDEL", in.Stream, "0-1")
	for _, c := range found.Causes {
		page.Causes = append(page.Causes, causeOf{c, in, found.MaySend, mayClear})
	}
	page.Partly = page.Partly || found.Partly || found.Others > 0
	page.MaySend, page.MayClear = page.MaySend || found.MaySend, page.MayClear || mayClear
	s, err := newSearch("", page.Text, "")
	if err != nil {
		return err
	}
	if anID.MatchString(before) {
		s.Next = "(" + before
	}
	return s.each(r, in, func(sent any) {
		if l, ok := deadLetterOf(in, sent); ok {
			s.mark(&l.Own)
			page.Shown = append(page.Shown, l)
		}
	})
}

// open adds the letter that the address names. It stays open when newer ones come.
func (page *lettersPage) open(r *request, key string) error {
	in, id, ok := letterAt(key)
	if !ok {
		return nil
	}
	if _, err := r.do("SELECT", in.Database); err != nil {
		return err
	}
	found, err := redis.Values(r.do("XRANGE", in.Stream, id, id))
	if err != nil || len(found) == 0 {
		return err // it is gone: sent back, or deleted
	}
	if l, ok := deadLetterOf(in, found[0]); ok {
		page.Opened = &openLetter{l, r.may("XQ.REDRIVE", in.Stream, l.Stream, l.Group, "-", "+"), r.may("XDEL", in.Stream, id), page.With("open", "")}
	}
	return nil
}

// deadLetterOf reads an entry of a dead-letter stream.
func deadLetterOf(in subject, sent any) (s deadLetter, ok bool) {
	l, ok := letterOf(in.Database, sent)
	if !ok {
		return s, false
	}
	e := entryOf(sent)
	own := len(e.Fields) - len(letterFields)
	end := e.Fields[own:]
	e.Fields = e.Fields[:own]
	return deadLetter{l, in, e, end[3].Value, end[4].Value, timeOf(string(end[5].Value))}, true
}

// Key names the letter in an address or a form.
func (s deadLetter) Key() string {
	q := s.In.query()
	q.Set("id", s.ID)
	return q.Encode()
}

// letterAt reads what Key has written.
func letterAt(key string) (in subject, id string, ok bool) {
	q, err := url.ParseQuery(key)
	if err != nil || !anID.MatchString(q.Get("id")) {
		return in, "", false
	}
	c, err := unpacked(key)
	return c.subject, q.Get("id"), err == nil
}

// Was returns the address of the entry that was given up.
func (s deadLetter) Was() string { return s.subject.Entry(s.Entry) }

// At says when the entry was given up.
func (s deadLetter) At() string { return cmp.Or(timeOf(s.ID), s.ID) }

// IsOpen reports whether a letter is the one that is shown whole.
func (page *lettersPage) IsOpen(s deadLetter) bool {
	return page.Opened != nil && page.Opened.Key() == s.Key()
}

// Says tells how many letters there are, and what the most frequent cause is.
func (page *lettersPage) Says() string {
	if page.InAll == 0 {
		return "No entry was given up."
	}
	says := overview.Count(page.InAll, "entry was", "entries were") + " given up"
	if len(page.Causes) == 0 {
		return says + "."
	}
	most, of := page.Causes[0], ", all "
	because := most.Says()
	if most.Error != "" {
		because = "with “" + because + "”"
	}
	switch {
	case page.InAll == 1:
		of = ", "
	case page.Partly || most.Letters < page.InAll:
		of = ", " + overview.Number(int64(most.Letters)) + " of them "
	}
	return says + of + because + "."
}

// each reads the newest entries that match, as many as a page shows, as long as a search may take.
func (s *search) each(r *request, p subject, found func(sent any)) error {
	n := 0
	for until := time.Now().Add(searchFor); s.Next != "" && n < maxShownEntries && time.Now().Before(until); {
		count := s.count(n)
		page, err := redis.Values(s.page(r, p, count))
		if err != nil {
			return err
		}
		for _, sent := range page {
			if n < maxShownEntries && s.wants(sent) {
				found(sent)
				n++
			}
		}
		s.pass(page, count)
	}
	return nil
}

// compareIDs orders the IDs of entries.
func compareIDs(a, b string) int {
	ams, aseq, _ := strings.Cut(a, "-")
	bms, bseq, _ := strings.Cut(b, "-")
	return cmp.Or(cmp.Compare(len(ams), len(bms)), cmp.Compare(ams, bms), cmp.Compare(len(aseq), len(bseq)), cmp.Compare(aseq, bseq))
}
