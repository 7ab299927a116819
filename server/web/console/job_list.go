package console

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/xq"
)

// jobList is the part of a work queue's page that shows the jobs in one state.
type jobList struct {
	Tabs        []jobTab
	Tab         jobTab // the one that is shown
	Rows        []jobRow
	Next        string // the cursor of the next page; "" on the last
	Filter      string // field=pattern, or ""
	Problem     string // why the filter is invalid
	HasHistory  bool
	DeadLetters display.Text // the queue's dead-letter stream, if it has one

	MayRetry, MayCancel bool
}

type jobTab struct {
	State, Label string
	Count        int64
	AtMost       bool // Count is an upper bound
	Unrecorded   bool // the state needs a history, which the queue lacks
}

// jobRow is a job in a list. Its entry has no fields if they are gone or unreadable.
type jobRow struct {
	job
	Entry entry
	Age   string
	When  string // it is due, or has finished; or what it waits for
}

const (
	maxShownJobs = 25
	// maxJobPages limits the pages that are read for one list, because they can be empty.
	maxJobPages = 20
)

// firstShown is the order in which a page without a chosen state looks for jobs.
var firstShown = []string{
	xqreply.JobParked, xqreply.JobRetrying, xqreply.JobRunning, xqreply.JobWaiting, xqreply.JobDead, xqreply.JobDone, xqreply.JobScheduled, xqreply.JobCancelled,
}

// jobList returns nil if the user may not run XQ.JOBS, or if the node rejects it. The rest of the page works without the list.
func (r *request) jobList(p subject, g *overview.Group) (*jobList, error) {
	if !r.may("XQ.JOBS", p.Stream, p.Group) {
		return nil, nil
	}
	counts, err := r.xq().JobCounts(string(p.Stream), string(p.Group))
	if redisconn.IsReply(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	settings := policyOf(g.Settings)
	l := &jobList{HasHistory: settings.has("HISTORY"), DeadLetters: settings.DeadLetters()}
	for _, state := range xqreply.ListedStates() {
		tab := jobTab{
			State: state, Label: strings.ToUpper(state[:1]) + state[1:], Count: counts[state],
			AtMost:     state == xqreply.JobWaiting && settings.has("FILTER") && counts[state] > 0,
			Unrecorded: !l.HasHistory && !job{xqreply.Job{State: state}}.Unfinished(),
		}
		l.Tabs = append(l.Tabs, tab)
		if state == r.shownState(counts) {
			l.Tab = tab
		}
	}
	if err := l.load(r, p); err != nil {
		return nil, err
	}
	state := job{xqreply.Job{State: l.Tab.State}}
	l.MayRetry, l.MayCancel = r.mayRetry(p, state, l.DeadLetters), r.mayCancel(p, state)
	if i := slices.IndexFunc(l.Rows, jobRow.Returned); i >= 0 {
		l.MayRetry = r.mayRetry(p, l.Rows[i].job, l.DeadLetters)
	}
	return l, nil
}

// shownState returns the state in the URL, or else one that has jobs. Live updates keep that choice.
func (r *request) shownState(counts map[string]int64) string {
	if state := r.URL.Query().Get("state"); slices.Contains(firstShown, state) {
		return state
	}
	if i := slices.IndexFunc(firstShown, func(state string) bool { return counts[state] > 0 }); i >= 0 {
		r.jobState = cmp.Or(r.jobState, firstShown[i])
	}
	return cmp.Or(r.jobState, xqreply.JobWaiting)
}

func (l *jobList) load(r *request, p subject) error {
	l.Next, l.Filter = r.URL.Query().Get("cursor"), r.URL.Query().Get("filter")
	only, invalid := jobFilter(l.Filter)
	if invalid != nil {
		l.Next, l.Problem = "", invalid.Error()
		return nil
	}
	for range maxJobPages {
		size := maxShownJobs - len(l.Rows)
		if only != nil {
			size = maxShownJobs // a page can then show up to twice as many
		}
		page, next, err := r.xq().Jobs(string(p.Stream), string(p.Group), l.Tab.State, l.Next, size)
		if err != nil {
			return err
		}
		jobs, err := r.withFields(p, l.DeadLetters, page, only)
		if err != nil {
			return err
		}
		for _, j := range jobs {
			when := timeAt(cmp.Or(j.Finished, j.Due), r.now())
			if j.Waits != nil {
				when = xq.DescribeWaits(j.Waits)
			}
			l.Rows = append(l.Rows, jobRow{job{j.Job}, entryWith(j.KnownFields()), ageOf(j.ID, r.now()), when})
		}
		l.Next = next
		if next == "" || len(l.Rows) >= maxShownJobs {
			break
		}
	}
	return nil
}

// ageOf formats the time since an entry was added. It returns "" if the ID is not a timestamp.
func ageOf(id string, now time.Time) string {
	if timeOf(id, now) == "" {
		return ""
	}
	ms, _ := strconv.ParseInt(id[:strings.IndexByte(id, '-')], 10, 64) // timeOf has parsed it
	return display.Short(max(now.Sub(time.UnixMilli(ms)), 0).Seconds())
}

// withFields loads the fields of jobs that the user may read, and keeps the jobs that pass a filter, which may be nil.
func (r *request) withFields(p subject, deadLetters display.Text, jobs []xqreply.Job, only *filter.Filter) (all []xq.FullJob, _ error) {
	read := []any{"XRANGE", p.Stream, "-", "+"}
	if len(jobs) > 0 && jobs[0].ID == "" {
		read[0] = "XQ.SCHEDULED"
	}
	haveFields := len(jobs) > 0 && jobs[0].Waits != nil
	if only != nil || haveFields || r.may(read...) {
		return r.xq().Matching(r.queueOf(p, deadLetters), jobs, only)
	}
	for _, j := range jobs {
		all = append(all, xq.FullJob{Job: j})
	}
	return all, nil
}

func (r *request) queueOf(p subject, deadLetters display.Text) xq.Queue {
	q := xq.Queue{Stream: string(p.Stream), Group: string(p.Group)}
	if deadLetters != "" && r.may("XRANGE", deadLetters, "-", "+") {
		q.DeadLetters = string(deadLetters)
	}
	return q
}

// jobFilter parses a text such as type=mail. It returns nil for an empty one.
func jobFilter(text string) (*filter.Filter, error) {
	name, pattern, ok := strings.Cut(text, "=")
	switch {
	case text == "":
		return nil, nil
	case !ok:
		return nil, errors.New("enter a filter as field=pattern, such as type=mail")
	}
	return filter.New([]filter.Term{{Field: name, Pattern: pattern}})
}

// Class returns the CSS class of the tab's count.
func (t jobTab) Class() string {
	if t.Count == 0 {
		return "soft"
	}
	return jobStatuses[t.State].Class
}

// IsFinished reports whether the list needs a history.
func (l *jobList) IsFinished() bool { return !job{xqreply.Job{State: l.Tab.State}}.Unfinished() }

// Columns reports which optional columns have any content.
func (l *jobList) Columns() (c struct{ Age, When, Attempts, Consumer, Progress, Result, Error bool }) {
	for _, j := range l.Rows {
		c.Age = c.Age || j.Age != ""
		c.When = c.When || j.When != ""
		c.Attempts = c.Attempts || j.Attempts != nil && *j.Attempts > 0
		c.Consumer = c.Consumer || j.State == xqreply.JobRunning
		c.Progress = c.Progress || j.Progress != nil
		c.Result = c.Result || j.Result != nil || j.ResultDropped
		c.Error = c.Error || j.Error != ""
	}
	return c
}

// WhenLabel returns the heading of jobRow.When.
func (l *jobList) WhenLabel() string {
	switch {
	case l.IsFinished():
		return "Finished"
	case l.Tab.State == xqreply.JobScheduled:
		return "Due"
	}
	return "Next attempt"
}
