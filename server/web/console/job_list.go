package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// jobList is the part of a work queue's page that shows the jobs in one state.
type jobList struct {
	Tabs        []jobTab
	Tab         jobTab // the one that is shown
	Rows        []jobRow
	Next        string // the cursor of the next page; "" on the last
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
	When  string // it is due, or has finished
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
	l.Next = r.URL.Query().Get("cursor")
	for range maxJobPages {
		page, next, err := r.xq().Jobs(string(p.Stream), string(p.Group), l.Tab.State, l.Next, maxShownJobs-len(l.Rows))
		if err != nil {
			return err
		}
		for _, j := range page {
			when := timeOf(strconv.FormatInt(cmp.Or(j.Finished, j.Due), 10), r.now())
			l.Rows = append(l.Rows, jobRow{job: job{j}, Age: ageOf(j.ID, r.now()), When: when})
		}
		l.Next = next
		if next == "" || len(l.Rows) == maxShownJobs {
			break
		}
	}
	return r.readFields(p, l.DeadLetters, l.Rows)
}

// ageOf formats the time since an entry was added. It returns "" if the ID is not a timestamp.
func ageOf(id string, now time.Time) string {
	if timeOf(id, now) == "" {
		return ""
	}
	ms, _ := strconv.ParseInt(id[:strings.IndexByte(id, '-')], 10, 64) // timeOf has parsed it
	return display.Short(max(now.Sub(time.UnixMilli(ms)), 0).Seconds())
}

// readFields loads the fields of jobs from their entries, dead letters or schedules. It omits those that it cannot read.
func (r *request) readFields(p subject, deadLetters display.Text, rows []jobRow) error {
	if len(rows) > 0 && rows[0].State == xqreply.JobScheduled {
		return r.readScheduledFields(p, rows)
	}
	if !r.may("XRANGE", p.Stream, "-", "+") {
		return nil
	}
	own, err := r.pipeline(len(rows), func(i int) []any { return []any{"XRANGE", p.Stream, rows[i].ID, rows[i].ID} })
	var dead []*jobRow
	for i := range rows {
		if found, _ := entriesOf(own[i]); len(found) > 0 {
			rows[i].Entry = found[0]
		} else if rows[i].DeadID != "" {
			dead = append(dead, &rows[i])
		}
	}
	if err != nil || deadLetters == "" || !r.may("XRANGE", deadLetters, "-", "+") {
		return err
	}
	letters, err := r.pipeline(len(dead), func(i int) []any { return []any{"XRANGE", deadLetters, dead[i].DeadID, dead[i].DeadID} })
	for i, row := range dead {
		if found, _ := letters[i].Slice(); len(found) > 0 {
			l, _ := deadLetterRowOf(p, found[0], r.now())
			row.Entry.Fields = l.Own.Fields
		}
	}
	return err
}

// readScheduledFields is readFields for consecutive schedules.
func (r *request) readScheduledFields(p subject, rows []jobRow) error {
	if !r.may("XQ.SCHEDULED", p.Stream, "-", "+") {
		return nil
	}
	all, err := r.xq().Scheduled(string(p.Stream), strconv.FormatInt(rows[0].Due, 10), nameBefore(rows[0].Name), len(rows))
	for _, s := range all {
		if i := slices.IndexFunc(rows, func(row jobRow) bool { return row.Name == s.Name }); i >= 0 {
			rows[i].Entry = entryOf([]any{"", s.Fields})
		}
	}
	return err
}

// nameBefore returns a text that sorts just before a name.
func nameBefore(name string) string {
	if name == "" {
		return ""
	}
	start, last := name[:len(name)-1], name[len(name)-1]
	if last == 0 {
		return start
	}
	return start + string([]byte{last - 1}) + "\xff\xff\xff\xff"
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
