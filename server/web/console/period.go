package console

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/millrace-io/millrace/server/web/loopback"
)

// span is a time range that the History page can show.
type span struct {
	Name   string
	length time.Duration
	every  time.Duration // step width
}

// spans lists the time ranges that the History page offers. A calendar day may have 23 or 25 hours, so its length can differ from that
// of the "day" span.
var spans = []span{
	{"hour", time.Hour, time.Minute},
	{"day", day, 3 * time.Minute},
	{"week", 7 * day, time.Hour},
	{"year", 365 * day, day},
}

const day = 24 * time.Hour

// period is the time range that the page shows.
type period struct {
	span
	From, To time.Time
	Date     string // default value of the form's date field
	Live     bool   // the period extends to now
	whole    bool   // the period is a calendar day
}

// urlTimeLayout is the time format in URLs.
const urlTimeLayout = "2006-01-02T15:04Z07:00"

// periodOf parses the period from a query: a span that ends now or at a given time, or a calendar day.
func periodOf(q url.Values, now time.Time) (period, error) {
	if q.Has("day") {
		return dayOf(q.Get("day"), now)
	}
	p := period{span: spans[1], Live: true}
	for _, s := range spans {
		if s.Name == q.Get("span") {
			p.span = s
		}
	}
	p.To = now.Truncate(time.Minute)
	if q.Has("to") {
		to, err := time.Parse(urlTimeLayout, q.Get("to"))
		if err != nil {
			return p, loopback.Refuse(http.StatusBadRequest, "Invalid time in the URL: "+q.Get("to"))
		}
		if to.Before(p.To) {
			p.To, p.Live = to.In(now.Location()), false
		}
	}
	p.From = p.To.Add(-p.length)
	p.Date = p.To.Format(time.DateOnly)
	return p, nil
}

// dayOf returns a calendar day, which ends now if it is today.
func dayOf(date string, now time.Time) (period, error) {
	from, err := time.ParseInLocation(time.DateOnly, date, now.Location())
	if err != nil || from.After(now) {
		return period{}, loopback.Refuse(http.StatusBadRequest, "Invalid or future date: "+date)
	}
	p := period{span: spans[1], From: from, To: from.AddDate(0, 0, 1), Date: date, whole: true}
	if last := now.Truncate(time.Minute); p.To.After(last) {
		p.To, p.Live = last, true
	}
	return p, nil
}

// steps returns the number of steps in the period.
func (p *period) steps() int { return int(p.To.Sub(p.From) / p.every) }

// When names the period, for the start of a sentence.
func (p *period) When() string {
	switch {
	case p.whole && p.Live:
		return "Today"
	case p.whole:
		return "On " + p.From.Format("Monday 2 January")
	case p.Live:
		return "In the last " + p.Name
	}
	return "In this " + p.Name
}

// during is like When, for use within a sentence.
func (p *period) during() string {
	when := p.When()
	return strings.ToLower(when[:1]) + when[1:]
}

// Bounds formats the start and end of the period.
func (p *period) Bounds() string {
	format := "Monday 2 January, 15:04"
	if p.From.Year() != p.To.Year() {
		format = "Monday 2 January 2006, 15:04"
	}
	return p.From.Format(format) + " to " + p.To.Format(format+" MST")
}

// Spans returns links to the spans that end now.
func (p *period) Spans() []link {
	var links []link
	for _, s := range spans {
		links = append(links, link{Path: "/history?span=" + s.Name, Name: strings.ToUpper(s.Name[:1]) + s.Name[1:], Here: s.Name == p.Name})
	}
	return links
}

// Before returns the URL of the previous period.
func (p *period) Before() string { return p.upTo(p.From) }

// After returns the URL of the next period.
func (p *period) After() string { return p.upTo(p.To.Add(p.length)) }

func (p *period) upTo(to time.Time) string {
	return "/history?" + url.Values{"span": {p.Name}, "to": {to.UTC().Format(urlTimeLayout)}}.Encode()
}
