package console

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/console/plot"
)

// streamPage is the data of a stream's page.
type streamPage struct {
	pageURL
	subject
	*overview.Stream
	Memory   int64
	Zone     string // time zone of the times on the page
	Search   *search
	Lookup   *keyLookup  // nil unless the stream is compacted
	MaySet   bool        // the user may change the policies of groups
	Form     *policyForm // for the selected group
	Retain   *retentionForm
	Letters  *deadLetterSummary // nil unless this is a dead-letter stream
	Schedule *schedule          // nil if no entry is scheduled
	Cron     *scheduleForm      // nil if the user may not schedule entries
	Day      []trend            // metrics of the last day; empty if unknown

	now time.Time
}

func loadStream(r *request) (string, any, error) {
	p, err := r.subject()
	if err != nil {
		return "", nil, err
	}
	chosen := p.Group
	p = p.To("")
	if id := cmp.Or(r.URL.Query().Get("id"), strings.TrimSpace(r.URL.Query().Get("text"))); xqreply.IsFullID(id) {
		return "", nil, redirect(p.Entry(id))
	}
	s, err := r.stream(p)
	if err != nil {
		return "", nil, err
	}
	page := &streamPage{pageURL: pageURL{r.URL}, subject: p, Stream: s, Zone: zoneName(r.now()), now: r.now()}
	if s.Incomplete() != "" { // reading entries would fail
		return s.Name.Short(), page, nil
	}
	if err := page.loadQueues(r, chosen); err != nil {
		return "", nil, err
	}
	if past := r.lastDay(p.Stream); past != nil && len(past.Streams) == 1 {
		page.Day = append(r.newTrend("Added", lastStep, false, past.Streams[0].Added.At(past), plot.Plot{}),
			r.newTrend("Size", lastStep, false, past.Streams[0].Bytes.At(past), plot.Plot{Unit: plot.Bytes})...)
	}
	page.Memory, _ = r.do("MEMORY", "USAGE", p.Stream).Int64() // the user may lack permission
	page.Lookup = r.keyLookup(p, s)
	if page.Search, err = r.runSearch(p); err != nil {
		return "", nil, err
	}
	return s.Name.Short(), page, nil
}

// loadQueues loads the dead letters, policies and scheduled entries of a stream, and the policy form for the chosen group.
func (s *streamPage) loadQueues(r *request, chosen display.Text) (err error) {
	if s.Letters, err = r.summarizeDeadLetters(s.subject); err != nil {
		return err
	}
	s.MaySet = r.may("XQ.SET", s.subject.Stream, "GROUP", "")
	s.Retain = r.retentionForm(s.subject, s.Stream, r.URL.Query())
	for _, g := range s.Groups {
		if g.Name == chosen && s.MaySet {
			s.Form = r.policyForm(s.Queue(g), r.URL.Query())
		}
	}
	s.Cron = r.scheduleForm(s.subject, r.URL.Query())
	s.Schedule, err = r.schedule(s.subject, s.Stream)
	return err
}

// Keeps describes the stream's retention.
func (s *streamPage) Keeps() string {
	return describeRetention(s.Stream, s.Settings)
}

// Since formats the time at which the first entry was added.
func (s *streamPage) Since() string { return timeOf(strconv.FormatInt(s.First, 10), s.now) }

// Hot returns the number of entries in memory.
func (s *streamPage) Hot() uint64 { return s.Length - s.OnDisk.Entries }

// ColdUntil formats the time of the newest cold entry, or its ID if the ID is not a timestamp.
func (s *streamPage) ColdUntil() string {
	last := strconv.FormatInt(s.OnDisk.Last, 10)
	return cmp.Or(timeOf(last, s.now), "ID "+last)
}

// Export returns the URL for downloading all entries that match the page's search.
func (s *streamPage) Export() string {
	return s.Link("/stream/export") + "&" + url.Values{"from": {s.Search.From}, "text": {s.Search.Text}}.Encode()
}

// runSearch starts or continues the search in the URL. A search without a text restarts each time, so that new entries appear.
func (r *request) runSearch(p subject) (*search, error) {
	if r.search == nil || !r.search.filters() {
		q := r.URL.Query()
		s, err := newSearch(q.Get("from"), strings.TrimSpace(q.Get("text")), q.Get("next"), r.zone)
		if err != nil {
			return nil, err
		}
		r.search = s
	}
	return r.search, r.search.run(r, p)
}
