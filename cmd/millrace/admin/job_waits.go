package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/server/xq/plan"
)

// maxShownDependencies limits the text of a job. JSON has all dependencies.
const maxShownDependencies = 20

// dependentsNote returns a sentence about the jobs that a cancellation has reached, with a leading space, or "".
func dependentsNote(cancellation plan.Plan) string {
	if len(cancellation.Warnings) == 0 {
		return ""
	}
	return " This " + cancellation.Warnings[0] + "."
}

// deadNote returns a sentence about the dead ones among some canceled jobs, with a leading space, or "".
// Such a job counts as canceled only if it has dependents. It omits steps, which a redrive then skips.
func (a *Admin) deadNote(ctx context.Context, cancellation plan.Plan, stream string, refs []string) string {
	if len(cancellation.Warnings) == 0 {
		return ""
	}
	info, _ := a.XQ(ctx).Info(stream) // the cancellation has succeeded, also if the user may not look
	var dead []string
	for _, ref := range slices.Compact(slices.Sorted(slices.Values(refs))) {
		isDead := func(g xqreply.Group) bool {
			j, err := a.XQ(ctx).FindJob(stream, g.Name, ref)
			return err == nil && j.State == xqreply.JobDead && j.Workflow == ""
		}
		if slices.ContainsFunc(info.Groups, isDead) {
			dead = append(dead, display.Text(ref).Short())
		}
	}
	if dead == nil {
		return ""
	}
	return " A redrive can still run the dead letter of " + display.And(dead) + "."
}

// Waits is what a scheduled job waits for.
type Waits struct {
	Group     display.Text  `json:"group"`
	Always    bool          `json:"always"`
	Remaining int64         `json:"remaining"`  // the dependencies that have not succeeded
	BlockedBy *display.Text `json:"blocked_by"` // nil unless the job is blocked
	After     []Dependency  `json:"after"`      // failed ones first; empty in a list of jobs

	summary string
}

// Dependency is a job that another one waits for.
type Dependency struct {
	Name  display.Text `json:"name"`
	State string       `json:"state"`
}

func waitsOf(from *xqreply.Waits) *Waits {
	if from == nil {
		return nil
	}
	w := &Waits{
		Group: display.Text(from.Group), Always: from.Always, Remaining: from.Remaining,
		BlockedBy: (*display.Text)(from.BlockedBy), After: []Dependency{}, summary: xq.DescribeWaits(from),
	}
	for _, d := range from.FailedFirst() {
		w.After = append(w.After, Dependency{display.Text(d.Name), d.State})
	}
	return w
}

// Blocker returns the dependency that blocks a job, and whether there is one.
func (j Job) Blocker() (Dependency, bool) {
	if j.Waits == nil || j.Waits.BlockedBy == nil {
		return Dependency{}, false
	}
	if i := slices.IndexFunc(j.Waits.After, func(d Dependency) bool { return d.Name == *j.Waits.BlockedBy }); i >= 0 {
		return j.Waits.After[i], true
	}
	return Dependency{*j.Waits.BlockedBy, xqreply.JobUnknown}, true
}

// timeCell returns the cell of a list for one of the job's times, or else what the job waits for.
func (j Job) timeCell(ms int64) string {
	if j.Waits != nil {
		return j.Waits.summary
	}
	return formatTime(ms)
}

// rows returns the rows that the table of a job gets.
func (w *Waits) rows() table {
	total := display.Count(len(w.After), "job", "jobs")
	always := "no"
	if w.Always {
		always = "yes: it also runs if dependencies fail"
	}
	return table{
		{"waits for", fmt.Sprintf("%s of %s in group %s", display.Number(w.Remaining), total, w.Group)},
		{"always", always},
		{"blocked by", formatOptional(w.BlockedBy)},
	}
}

// dependencies returns the text that follows the table of a job.
func (w *Waits) dependencies() string {
	if len(w.After) == 0 {
		return ""
	}
	t := newTable("DEPENDENCY", "STATE")
	for _, d := range w.After[:min(len(w.After), maxShownDependencies)] {
		t.add(d.Name, d.State)
	}
	text := "\n" + t.String()
	if omitted := len(w.After) - maxShownDependencies; omitted > 0 {
		text += "And " + display.Number(int64(omitted)) + " more: --json lists all.\n"
	}
	return text
}
