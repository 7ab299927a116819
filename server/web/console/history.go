package console

import (
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/duration"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/console/plot"
)

// historyPage is the data of the History page.
type historyPage struct {
	period
	Notice string
	Lanes  []lane
	Events []event // newest first
}

// event is a history annotation with its number in the plots, or 0 if it has none.
type event struct {
	overview.Event
	Number int
	When   string
}

// ID returns the id of the event's row, to which the plots link.
func (e event) ID() string { return plot.AnnotationID(e.Number) }

func loadHistory(r *request) (string, any, error) {
	now := r.now()
	q := r.URL.Query()
	if len(q) == 0 {
		if past := r.lastDay(); past != nil && (firstKnown(past) < 0 || now.Sub(past.From) <= time.Hour) {
			q.Set("span", "hour") // the history is under an hour old
		}
	}
	period, err := periodOf(q, now)
	if err != nil {
		return "", nil, err
	}
	to := any(period.To.UnixMilli())
	if period.Live {
		to = "+" // include events since the last full minute
	}
	past := &overview.Past{}
	if err := r.xq().Report(past, "HISTORY", period.From.UnixMilli(), to, max(period.steps(), 1)); err != nil {
		return "", nil, err
	}
	if period.Live {
		z := zoom{to: period.To, steps: max(period.steps(), 1), first: firstKnown, query: func(from time.Time, steps int) *overview.Past {
			return r.since(from, period.To, steps, nil)
		}}
		past = z.toData(past)
	}
	if past.Cluster == nil {
		past.Cluster = &overview.ClusterPast{}
	}
	begun, err := r.begun(past)
	if err != nil {
		return "", nil, err
	}
	return "History", pageOf(&period, &periodHistory{past, begun, r.lateAfter()}, now), nil
}

// periodHistory is the history of a period.
type periodHistory struct {
	*overview.Past
	Begun time.Time // time of the very first sample if it falls within the period; otherwise zero
	Late  float64   // seconds after which a group is late; 0 if the user may not read the setting
}

// begun returns the time of the first sample ever recorded, to the minute, if it falls within the displayed range. Otherwise it
// returns the zero time.
func (r *request) begun(past *overview.Past) (time.Time, error) {
	first := firstKnown(past)
	if first <= 0 {
		return time.Time{}, nil
	}
	before, within := &overview.Past{}, &overview.Past{}
	if err := r.xq().Report(before, "HISTORY", "-", past.From.UnixMilli(), 1); err != nil || firstKnown(before) >= 0 {
		return time.Time{}, err
	}
	every := time.Duration(past.Every * float64(time.Second))
	step := past.From.Add(time.Duration(first) * every)
	err := r.xq().Report(within, "HISTORY", step.UnixMilli(), step.Add(every).UnixMilli(), int(max(every/time.Minute, 1)))
	return within.From.Add(time.Duration(max(firstKnown(within), 0)) * time.Minute), err
}

func pageOf(p *period, c *periodHistory, now time.Time) *historyPage {
	page := &historyPage{period: *p, Notice: noticeOf(p, c, now), Lanes: lanesOf(p, c, now)}
	marks := make([]stats.Annotation, len(c.Annotations))
	for i, e := range slices.Backward(c.Annotations) {
		marks[i] = stats.Annotation{At: e.At, Text: string(e.Text), Bad: e.Bad}
		page.Events = append(page.Events, event{e, i + 1, plot.When(e.At, now)})
	}
	for i := range page.Lanes {
		page.Lanes[i].Annotations, page.Lanes[i].Begun = marks, c.Begun
	}
	return page
}

const (
	// recentWindow and maxRecentEvents limit the events on other pages. The History page shows all events.
	recentWindow    = 7 * 24 * time.Hour
	maxRecentEvents = 10
)

// recentEvents returns the recent events, newest first, or nil if the user lacks permission.
func (r *request) recentEvents(now time.Time) (events []event) {
	past := r.since(now.Add(-recentWindow), now, 1, nil)
	if past == nil {
		return nil
	}
	for _, e := range slices.Backward(past.Annotations[max(len(past.Annotations)-maxRecentEvents, 0):]) {
		events = append(events, event{Event: e, When: plot.When(e.At, now)})
	}
	return events
}

// lateAfter returns the largest lag limit in group-may-lag, in seconds, or 0 if the user may not read that setting.
func (r *request) lateAfter() float64 { return slices.Max(append(r.lagLimits(), 0)) }

// sharedLagLimit returns the lag limit if all groups share one, and 0 otherwise. The axis extends to the limit, so a slow group's
// limit would flatten the plots of all other groups.
func (r *request) sharedLagLimit() float64 {
	if limits := r.lagLimits(); len(limits) == 1 {
		return limits[0]
	}
	return 0
}

// lagLimits returns the limits in group-may-lag in seconds, or nil if the user lacks permission.
func (r *request) lagLimits() (seconds []float64) {
	if !r.may("CONFIG", "GET", "group-may-lag") {
		return nil // trying would fill the ACL log
	}
	setting, err := r.conn.Redis.Client.ConfigGet(r.Context(), "group-may-lag").Result()
	if err != nil {
		return nil
	}
	for word := range strings.FieldsSeq(setting["group-may-lag"]) { // such as "60s analytics=24h"
		if d, err := duration.ParseSetting(word[strings.LastIndexByte(word, '=')+1:]); err == nil {
			seconds = append(seconds, d.Seconds())
		}
	}
	return seconds
}

// addAnnotation adds an annotation to the history.
func addAnnotation(r *request) (string, error) {
	text := r.PostFormValue("text")
	err := r.do("MILLRACE", "MARK", text).Err()
	return "Added annotation: " + display.Text(text).Short(), err
}
