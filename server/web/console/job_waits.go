package console

import (
	"errors"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// maxShownDependencies is the maximum number of dependencies on a job's page.
const maxShownDependencies = 100

// dependencies is the part of a job's page that shows what the job waits for.
type dependencies struct {
	*xqreply.Waits
	In      subject     // the group in which they must succeed
	Blocker *dependency // nil unless the job is blocked
	Shown   []dependency
	Omitted int
}

type dependency struct {
	Name   display.Text
	Link   string
	Status jobStatus
}

// dependenciesOf returns nil unless the job waits for others.
func dependenciesOf(p subject, w *xqreply.Waits) *dependencies {
	if w == nil {
		return nil
	}
	all := &dependencies{Waits: w, In: p.To(display.Text(w.Group)), Omitted: max(len(w.After)-maxShownDependencies, 0)}
	for _, d := range w.FailedFirst()[:len(w.After)-all.Omitted] {
		status := jobStatuses[d.State]
		if d.Failed() {
			status.Class = "harm"
		}
		all.Shown = append(all.Shown, dependency{display.Text(d.Name), all.In.JobLink(d.Name), status})
	}
	if w.BlockedBy != nil && len(all.Shown) > 0 {
		all.Blocker = &all.Shown[0]
	}
	return all
}

// runBlocked runs one blocked job without its failed dependencies, after a confirmation.
func runBlocked(r *request, p subject, g *overview.Group) (string, error) {
	refs, err := r.selectedJobs()
	if err != nil {
		return "", err
	}
	if len(refs) > 1 {
		return "", errors.New("select only one blocked job")
	}
	j, err := r.job(p, g, refs[0], time.Time{})
	if err != nil {
		return "", err
	}
	if j.Blocked() {
		q := &question{Text: "Run " + describeJobs(refs) + " without its failed dependencies?", Button: "Run anyway",
			Note: "It does not wait for its unfinished dependencies either, and runs without their results. This cannot be undone."}
		if err := q.ask(r); err != nil {
			return "", err
		}
	}
	released, err := r.xq().RunBlocked(string(p.Stream), refs[0], j.Job)
	if err == nil && !released {
		err = errors.New(describeJobs(refs) + " is not blocked")
	}
	return "Released " + describeJobs(refs) + ". It runs without its failed dependencies.", err
}
