package console

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/millrace-io/millrace/internal/front/overview"
	"github.com/millrace-io/millrace/server/console/plot"
)

// streamPage is the content of the page of a stream.
type streamPage struct {
	address
	subject
	*overview.Stream
	Says     string
	Memory   int64
	Zone     string // of the times on the page
	Search   *search
	MaySet   bool        // the user may change the policies of groups
	Form     *policyForm // for one of the groups
	Retain   *retentionForm
	Letters  *letters  // nil: the stream has no dead letters
	Schedule *schedule // nil: no entry is scheduled
	Day      []trend   // what it got in the last day; empty: not known
}

func loadStream(r *request) (string, any, error) {
	p, err := r.subject()
	if err != nil {
		return "", nil, err
	}
	chosen := p.Group
	p = p.To("")
	if id := cmp.Or(r.URL.Query().Get("id"), strings.TrimSpace(r.URL.Query().Get("text"))); anID.MatchString(id) {
		return "", nil, elsewhere(p.Entry(id))
	}
	s, err := r.stream(p)
	if err != nil {
		return "", nil, err
	}
	page := &streamPage{address: address{r.URL}, subject: p, Stream: s, Says: streamSentence(s), Zone: time.Now().Format("MST")}
	if err := page.loadQueues(r, chosen); err != nil {
		return "", nil, err
	}
	if past := r.lastDay(p.Stream); past != nil && len(past.Streams) == 1 {
		page.Day = append(newTrend("Added", lastStep, false, past.Streams[0].Added.At(past), plot.Plot{}),
			newTrend("Size of the entries", lastStep, false, past.Streams[0].Bytes.At(past), plot.Plot{Unit: plot.Bytes})...)
	}
	page.Memory, _ = redis.Int64(r.do("MEMORY", "USAGE", p.Stream)) // a user may lack the right to it
	if page.Search, err = r.searchOn(p); err != nil {
		return "", nil, err
	}
	return page.Says, page, nil
}

// loadQueues loads the dead letters, policies and scheduled entries of a stream. The chosen group shows the form for its policy.
func (s *streamPage) loadQueues(r *request, chosen overview.Text) (err error) {
	if s.Letters, err = r.letters(s.subject); err != nil {
		return err
	}
	if s.Letters != nil {
		s.Says = s.Letters.sentence(s.Stream)
	}
	s.MaySet = r.may("XQ.SET", s.subject.Stream, "GROUP", "")
	s.Retain = r.retentionForm(s.subject, s.Settings)
	for _, g := range s.Groups {
		if g.Name == chosen && s.MaySet {
			s.Form = r.policyForm(s.Queue(g))
		}
	}
	s.Schedule, err = r.schedule(s.subject, s.Stream)
	return err
}

// Keeps says which entries the stream keeps, "" if it keeps all.
func (s *streamPage) Keeps() string { return keeps(policyOf(s.Settings)) }

// Since says when the first entry was added.
func (s *streamPage) Since() string { return timeOf(strconv.FormatInt(s.First, 10)) }

// Hot returns how many entries are in memory.
func (s *streamPage) Hot() uint64 { return s.Length - s.OnDisk.Entries }

// ColdUntil says up to when the entries reach that are on disk only, or up to which ID if that is no time.
func (s *streamPage) ColdUntil() string {
	last := strconv.FormatInt(s.OnDisk.Last, 10)
	return cmp.Or(timeOf(last), "ID "+last)
}

// Export returns the address of a file with all entries that match the page's search.
func (s *streamPage) Export() string {
	return s.Link("/stream/export") + "&" + url.Values{"from": {s.Search.From}, "text": {s.Search.Text}}.Encode()
}

// searchOn begins or continues the search in the address. Without a text it begins again each time, so that new entries are shown.
func (r *request) searchOn(p subject) (*search, error) {
	if r.search == nil || !r.search.filters() {
		q := r.URL.Query()
		s, err := newSearch(q.Get("from"), strings.TrimSpace(q.Get("text")), q.Get("next"))
		if err != nil {
			return nil, err
		}
		r.search = s
	}
	return r.search, r.search.run(r, p)
}

// streamSentence describes a stream: how many entries it gets, and whether its groups keep up.
func streamSentence(s *overview.Stream) string {
	name := s.Name.Short()
	says := name + " got no entry in the last minute."
	switch {
	case s.Length == 0:
		says = name + " is empty."
	case s.Added >= 60:
		says = name + " gets " + overview.Figure(float64(s.Added)/60) + " entries a second."
	case s.Added > 0:
		says = name + " got " + overview.Count(int(s.Added), "entry", "entries") + " in the last minute."
	}
	var late []*overview.Group
	for i := range s.Groups {
		if s.Groups[i].Late {
			late = append(late, &s.Groups[i])
		}
	}
	switch {
	case s.InAll == 0:
		return says + " No group reads it."
	case len(late) == 0:
		return says + " Every group keeps up."
	case len(late) == 1:
		return says + " Its group " + late[0].Name.Short() + " " + late[0].Why() + "."
	}
	return says + " " + overview.Number(int64(len(late))) + " of its groups are late."
}
