package console

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/web/loopback"
)

const (
	// A search first reads firstPage entries, and then pages of about pageBytes.
	firstPage = 8
	pageBytes = 1 << 20
	// textBytes is the approximate memory overhead of a name or value in a reply.
	textBytes       = 64
	maxShownEntries = 50
	// searchTimeout is how long a search runs before the page shows partial results. The search continues while the page is open.
	searchTimeout = time.Second
)

// search scans the entries of a stream, either forward from a time or an ID, or newest first.
type search struct {
	From, Text string // as typed by the user
	Entries    []entry
	Scanned    int    // number of entries scanned
	Next       string // ID at which the search continues; "" once all entries are scanned
	Forward    bool   // oldest first

	text        string
	pair        bool // the text has the form name=value
	byNode      bool // the node has matched the pair; see filteredPage
	name, value string
	pageSize    int // number of entries to read in the next page
}

// newSearch returns a search for the page's fields: a start time, a text, and the ID at which to continue.
func newSearch(from, text, next string, zone *time.Location) (*search, error) {
	s := &search{From: from, Text: text, Next: "+", Forward: from != "", text: text, pageSize: firstPage}
	s.name, s.value, s.pair = strings.Cut(text, "=")
	if plain := string(parseName(text)); plain != text && s.pair { // quotes select a text that contains =
		s.text, s.pair = plain, false
	}
	if from != "" {
		at, err := parseTime(from, zone)
		if err != nil {
			return nil, err
		}
		s.Next = idAt(at)
	}
	if next != "" {
		s.Next = next
	}
	return s, nil
}

// filters reports whether the search has a text filter.
func (s *search) filters() bool { return s.Text != "" }

// run continues the search until the page is full, the stream ends or searchTimeout has passed.
func (s *search) run(r *request, p subject) error {
	until := time.Now().Add(searchTimeout)
	for s.hasMore() && r.Context().Err() == nil {
		if err := s.step(r, p); err != nil {
			return err
		}
		if time.Now().After(until) {
			break
		}
	}
	return nil
}

// step adds the matches of the next page.
func (s *search) step(r *request, p subject) error {
	if found, ok := s.filteredPage(r, p, maxShownEntries-len(s.Entries)); ok {
		for _, raw := range found {
			s.add(raw)
		}
		return nil
	}
	count := s.count(len(s.Entries))
	page, err := s.page(r, p, count).Slice()
	if err == nil {
		s.collect(page, count)
	}
	return err
}

// count returns the number of entries to read next, given the number already shown.
func (s *search) count(shown int) int {
	if s.filters() {
		return s.pageSize
	}
	return maxShownEntries - shown
}

func (s *search) page(r *request, p subject, count int) *redis.Cmd {
	if s.Forward {
		return r.do("XRANGE", p.Stream, s.Next, "+", "COUNT", count)
	}
	return r.do("XREVRANGE", p.Stream, s.Next, "-", "COUNT", count)
}

// collect adds the matching entries from a raw page of entries.
func (s *search) collect(page []any, count int) {
	for _, raw := range page {
		s.Scanned++
		if !s.matches(raw) {
			continue
		}
		s.add(raw)
		if len(s.Entries) == maxShownEntries {
			s.Next = "(" + s.Entries[maxShownEntries-1].ID
			return
		}
	}
	s.advance(page, count)
}

// advance sets Next and the size of the next page after reading a page. It ends the search after the last page.
func (s *search) advance(page []any, count int) {
	s.Next = ""
	if len(page) < count {
		return
	}
	id, _ := redisconn.Entry(page[count-1])
	size := 0
	for _, raw := range page {
		_, texts := redisconn.Entry(raw)
		for _, t := range texts {
			text, _ := t.(string)
			size += textBytes + len(text)
		}
	}
	s.Next, s.pageSize = "("+id, max(1, count*pageBytes/max(size, 1))
}

// matches reports whether an entry matches: it has the field and value of a text such as customer=48213, or contains the text in any
// name or value. Most entries do not match, so it works on the raw reply.
func (s *search) matches(raw any) bool {
	if !s.filters() {
		return true
	}
	_, texts := redisconn.Entry(raw)
	for i, t := range texts {
		text, _ := t.(string)
		if strings.Contains(text, s.text) {
			return true
		}
		if i%2 == 1 && s.pair && text == s.value {
			if name, _ := texts[i-1].(string); name == s.name {
				return true
			}
		}
	}
	return false
}

func (s *search) add(raw any) {
	e := entryOf(raw)
	s.mark(&e)
	s.Entries = append(s.Entries, e)
}

// mark marks the fields that match the search.
func (s *search) mark(e *entry) {
	for i := range e.Fields {
		f := &e.Fields[i]
		f.Found = s.filters() && (s.pair && string(f.Name) == s.name && (s.byNode || string(f.Value) == s.value) ||
			strings.Contains(string(f.Value), s.text) || strings.Contains(string(f.Name), s.text))
	}
}

// hasMore reports whether there are more entries to scan and the page is not yet full.
func (s *search) hasMore() bool { return s.Next != "" && len(s.Entries) < maxShownEntries }

// Says summarizes the progress of a search with a text filter.
func (s *search) Says() string {
	found := "Matches: " + display.Number(int64(len(s.Entries))) + " · Scanned: " + display.Number(int64(s.Scanned))
	switch {
	case !s.filters():
		return ""
	case s.Next == "":
		return found + " · Search complete"
	case len(s.Entries) == maxShownEntries:
		return found + " · More may follow"
	default:
		return found + " · Searching"
	}
}

// parseTime parses the value of a browser's date-time input, in the viewer's time zone.
func parseTime(text string, zone *time.Location) (time.Time, error) {
	for _, layout := range []string{"2006-01-02T15:04", "2006-01-02T15:04:05", "2006-01-02T15:04:05.000", time.DateOnly} {
		if at, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), zone); err == nil {
			return at, nil
		}
	}
	return time.Time{}, loopback.Refuse(http.StatusBadRequest, "Invalid time "+text+": use the format 2026-12-20T09:20.")
}

// idAt returns the lowest ID at a time.
func idAt(at time.Time) string { return strconv.FormatInt(max(at.UnixMilli(), 0), 10) + "-0" }
