package console

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/stepname"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/web/console/flowchart"
	"github.com/millrace-io/millrace/server/web/loopback"
	"github.com/millrace-io/millrace/server/xq"
)

const (
	// maxLoadedSteps limits the steps that a page reads for each update. Beyond it, the page reads
	// only a page of failed ones.
	maxLoadedSteps = 20_000
	maxShownSteps  = 50
)

// workflowPage shows one workflow.
type workflowPage struct {
	pageURL
	workflow
	Facts    []stat
	Graph    *flowchart.Graph    // nil if the user may not read the steps
	Timeline *flowchart.Timeline // nil if no step has been released
	List     stepList

	Loaded  int // the number of steps in Graph, if it lacks others
	Dropped int // finished steps whose records the history has dropped

	MayRetry, MayCancel, MayForget bool
	MayOpenJobs, MayList           bool
}

// stepList is a page of the steps.
type stepList struct {
	Rows         []stepRow
	Box          *flowchart.Box // the only one whose steps are listed, or nil
	Skip, InAll  int
	Before, Next int // the offsets of the adjacent pages, or -1
	HasErrors    bool
}

type stepRow struct {
	xq.Step
	Waited, Ran xq.Interval
}

func loadWorkflow(r *request) (string, any, error) {
	p, err := r.subject()
	if err != nil {
		return "", nil, err
	}

	id := r.URL.Query().Get("id")
	page, err := r.workflowPage(p.To(""), id)
	if errcode.Is(err, errcode.NoWorkflow) {
		err = loopback.Refuse(http.StatusNotFound, "The stream "+p.Stream.Short()+" has no workflow "+display.Text(id).Short()+
			". A workflow that has ended is kept for the HISTORY of its queue.")
	}
	return "Workflow " + display.Text(id).Short() + " of " + p.Stream.Short(), page, err
}

func (r *request) workflowPage(p subject, id string) (*workflowPage, error) {
	found, err := r.xq().Workflow(string(p.Stream), id)
	if err != nil {
		return nil, err
	}

	w := workflow{found, p}
	page := &workflowPage{pageURL: pageURL{r.URL}, workflow: w, Facts: w.facts(r.now())}
	page.MayOpenJobs = r.permits("XQ.JOB", p.Stream, w.Group, "0-1")
	page.MayList = r.permits("XQ.WORKFLOW", "LIST", p.Stream)
	page.MayCancel = !w.Ended() && w.Cancelled == 0 && r.may("XDEL", p.Stream, "0-1") && r.may("XQ.WORKFLOW", "CANCEL", p.Stream, id)
	page.MayForget = w.Ended() && r.may("XQ.WORKFLOW", "FORGET", p.Stream, id)
	if !r.may("XQ.WORKFLOW", "STEPS", p.Stream, id) {
		return page, nil
	}

	page.MayRetry = r.mayRetryWorkflow(w)
	return page, page.loadSteps(r)
}

// facts returns those of the workflow's numbers and times that apply.
func (w workflow) facts(now time.Time) []stat {
	all := []stat{
		{"Steps done", display.Number(w.Counts.Done) + " of " + display.Number(w.Steps)},
		{"Created", timeAt(w.Created, now)},
		{"Cancelled", timeAt(w.Cancelled, now)},
		{"Finished", timeAt(w.Finished, now)},
		{"Duration", w.Lifetime(now).String()},
	}
	return slices.DeleteFunc(all, func(s stat) bool { return s.Value == "" })
}

func (page *workflowPage) loadSteps(r *request) error {
	found, complete, err := r.steps(page.workflow)
	if err != nil {
		return err
	}
	if !complete {
		page.Loaded = len(found)
	}

	steps := xq.InRunOrder(found)
	for _, s := range steps {
		if s.LacksRecord() {
			page.Dropped++
		}
	}

	now := r.now().UnixMilli()
	page.Graph = flowchart.NewGraph(steps)
	page.Timeline = flowchart.NewTimeline(page.Graph, now)
	page.listSteps(steps, now)
	return nil
}

// steps reads the steps of a workflow. If there are too many, it returns the first ones by name, and
// failed ones.
func (r *request) steps(w workflow) (steps []xqreply.Step, complete bool, _ error) {
	stream := string(w.In.Stream)
	steps, next, err := r.xq().FillSteps(stream, w.ID, false, xq.Page{Count: maxLoadedSteps})
	if err != nil || next == "" {
		return steps, true, err
	}

	last := steps[len(steps)-1].Name
	failed, _, err := r.xq().FillSteps(stream, w.ID, true, xq.Page{Count: xq.MaxPage})
	failed = slices.DeleteFunc(failed, func(s xqreply.Step) bool { return s.Name <= last })
	return append(steps, failed...), false, err
}

// listSteps selects the steps for the parameters box, which is the name of a step in it, and skip.
func (page *workflowPage) listSteps(steps []xq.Step, now int64) {
	l, q := &page.List, page.Query()
	chosen := q.Get("box")
	for _, b := range page.Graph.Boxes() {
		if slices.ContainsFunc(b.Steps, func(s xq.Step) bool { return s.Name == chosen }) {
			l.Box, steps = b, b.Steps
		}
	}

	l.InAll = len(steps)
	if skip, _ := strconv.Atoi(q.Get("skip")); skip > 0 && skip < l.InAll {
		l.Skip = skip
	}
	end := min(l.Skip+maxShownSteps, l.InAll)
	l.Before, l.Next = -1, -1
	if l.Skip > 0 {
		l.Before = max(l.Skip-maxShownSteps, 0)
	}
	if end < l.InAll {
		l.Next = end
	}

	for _, s := range xq.UrgentFirst(steps)[l.Skip:end] {
		waited, ran := s.Times(now)
		l.Rows = append(l.Rows, stepRow{s, waited, ran})
		l.HasErrors = l.HasErrors || s.Error != ""
	}
}

// Range describes the listed steps, as in "51 to 100 of 250".
func (l stepList) Range() string {
	if len(l.Rows) == l.InAll {
		return display.Number(int64(l.InAll))
	}
	return display.Number(int64(l.Skip+1)) + " to " + display.Number(int64(l.Skip+len(l.Rows))) + " of " + display.Number(int64(l.InAll))
}

// BriefError returns the error's message, truncated for a row in a list.
func (s stepRow) BriefError() display.Text { return job{xqreply.Job{Error: s.Error}}.BriefError() }

// BriefProgress returns the progress, truncated for a row in a list.
func (s stepRow) BriefProgress() display.Text { return abridgeOptional(s.Progress) }

// Dependency returns the name of the dependency that blocks the step, or else of its first one, or "".
func (s stepRow) Dependency() string {
	if len(s.After) == 0 {
		return ""
	}
	return cmp.Or(s.BlockedBy, s.After[0])
}

// OtherDependencies returns the number of dependencies besides Dependency.
func (s stepRow) OtherDependencies() int { return max(len(s.After)-1, 0) }

// stepLink names a step. URL is empty if the user may not open its page.
type stepLink struct{ Label, URL string }

// StepLink returns the link to a job. The label of a step omits the workflow's ID and the hash.
func (page *workflowPage) StepLink(name string) stepLink {
	label := name
	if n, _ := stepname.Parse(name); n.Workflow == page.ID {
		label = n.Short()
	}

	link := stepLink{Label: display.Text(label).Short()}
	if page.MayOpenJobs {
		link.URL = page.Queue().JobLink(name)
	}
	return link
}

// BoxLink returns the link to the job of a box with one step, and otherwise to the list of its steps.
func (page *workflowPage) BoxLink(b *flowchart.Box) stepLink {
	if len(b.Steps) == 1 {
		return stepLink{b.Title(), page.StepLink(b.Steps[0].Name).URL}
	}
	return stepLink{b.Title(), page.With("box", b.Steps[0].Name, "skip", "") + "#steps"}
}

// TrackLink is like BoxLink, but tells single steps of the same type apart.
func (page *workflowPage) TrackLink(b *flowchart.Box) stepLink {
	if len(b.Steps) == 1 {
		return page.StepLink(b.Steps[0].Name)
	}
	return page.BoxLink(b)
}
