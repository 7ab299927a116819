package console

import (
	"net/url"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
)

// workflow is the state of a workflow, with its stream.
type workflow struct {
	xqreply.Workflow
	In subject
}

// workflowStatuses has the label, the CSS class and the explanation of each state.
var workflowStatuses = map[string]jobStatus{
	xqreply.WorkflowRunning:    {"Running", "", "steps are waiting or running"},
	xqreply.WorkflowCancelling: {"Cancelling", "wait", "it was cancelled, and steps still stop or clean up"},
	xqreply.WorkflowBlocked:    {"Blocked", "harm", "it cannot continue without an operator"},
	xqreply.WorkflowDone:       {"Done", "", "every step has succeeded"},
	xqreply.WorkflowIncomplete: {"Incomplete", "wait", "it has ended, but a step was cancelled, deleted or skipped"},
	xqreply.WorkflowCancelled:  {"Cancelled", "", "it has ended, and accepts no further steps"},
}

// Status describes the state.
func (w workflow) Status() jobStatus { return workflowStatuses[w.State] }

// Name returns the ID.
func (w workflow) Name() display.Text { return display.Text(w.ID) }

// Queue returns the group in which the steps run.
func (w workflow) Queue() subject { return w.In.To(display.Text(w.Group)) }

// Link returns the URL of the workflow's page or of an action.
func (w workflow) Link(path string) string { return w.In.WorkflowLink(path, w.ID) }

// States counts the steps.
func (w workflow) States() []xq.StateCount { return xq.CountsOf(w.Workflow) }

// Lifetime returns the time from the creation until the end, or until now.
func (w workflow) Lifetime(now time.Time) xq.Interval {
	return xq.Lifetime(w.Workflow, now.UnixMilli())
}

// WorkflowLink returns the URL of the page or action at path for a workflow of this stream.
func (s subject) WorkflowLink(path, id string) string {
	return s.To("").Link(path) + "&id=" + url.QueryEscape(id)
}

// mayReadWorkflow reports whether the user may open the page of a workflow.
func (r *request) mayReadWorkflow(p subject) bool {
	return r.permits(xq.WorkflowCommand(string(p.Stream), "")...)
}

// workflowsPage lists the unfinished workflows of a stream.
type workflowsPage struct {
	pageURL
	subject
	OnlyBlocked bool
	Rows        []workflow
	Next        string // the cursor of the next page; "" on the last
	MayOpen     bool
}

const maxShownWorkflows = 50

func loadWorkflows(r *request) (string, any, error) {
	p, err := r.subject()
	if err != nil {
		return "", nil, err
	}

	q := r.URL.Query()
	page := &workflowsPage{pageURL: pageURL{r.URL}, subject: p.To(""), OnlyBlocked: q.Has("blocked"), MayOpen: r.mayReadWorkflow(p)}
	found, next, err := r.xq().FillWorkflows(string(p.Stream), page.OnlyBlocked, xq.Page{Cursor: q.Get("cursor"), Count: maxShownWorkflows})
	for _, w := range found {
		page.Rows = append(page.Rows, workflow{w, page.subject})
	}
	page.Next = next
	return "Workflows of " + p.Stream.Short(), page, err
}
