package console

import (
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errtext"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// jobPage shows one job of a work queue, even after its entry is gone.
type jobPage struct {
	subject
	job
	Facts        []stat
	Failures     []failure
	Reports      []field       // the consumer, the progress and the result
	Fields       []field       // empty if the job has no entry, dead letter or schedule
	DeadLetter   string        // the URL of the dead letter, if known
	Cause        string        // why the job was dead-lettered, if its error does not explain that
	MissingFrom  display.Text  // the stream that lacks the dead letter, or ""
	Dependencies *dependencies // nil unless the job waits for others
	WorkflowURL  string        // of the job's workflow, or of one whose ID found no job; "" if the user may not open it

	HasEntry, HasHistory bool
	MayRetry, MayCancel  bool
	MayRunAnyway         bool
}

func loadJob(r *request) (string, any, error) {
	p, err := r.subject()
	if err != nil {
		return "", nil, err
	}
	ref := r.URL.Query().Get("id")
	if id := strings.TrimSpace(ref); xqreply.IsFullID(id) {
		ref = id
	}
	g, err := r.group(p)
	if err != nil {
		return "", nil, err
	}
	j, err := r.job(p, g, ref, time.Now().Add(searchTimeout))
	if err != nil {
		return "", nil, err
	}
	settings := policyOf(g.Settings)
	page := &jobPage{subject: p, job: j, Facts: j.facts(r.now()), Reports: j.reports(), HasHistory: settings.has("HISTORY")}
	page.MayRetry, page.MayCancel = r.mayRetry(p, j, settings.DeadLetters()), r.mayCancel(p, j)
	page.Dependencies = dependenciesOf(p, j.Waits)
	page.WorkflowURL = r.workflowURL(p, j)
	page.MayRunAnyway = j.Blocked() && r.may("XQ.RETRY", p.Stream, j.Waits.Group, "NAME", ref)
	if j.DeadID != "" && j.RedrivenAs == "" {
		page.loadDeadLetter(r, subjectOf(p.Database, deadLettersOr(settings.DeadLetters(), p), ""))
	}
	if j.ID != "" || j.State == xqreply.JobScheduled {
		full, err := r.withFields(p, settings.DeadLetters(), []xqreply.Job{j.Job}, nil)
		if err != nil {
			return "", nil, err
		}
		page.Fields, page.HasEntry, page.Failures = entryWith(full[0].Fields).Whole(), full[0].InStream, failuresOf(full[0].Failed, r.now())
	}
	return "Job " + j.Ref().Short() + " of " + p.Stream.Short(), page, nil
}

// workflowURL implements jobPage.WorkflowURL.
func (r *request) workflowURL(p subject, j job) string {
	switch {
	case !r.mayReadWorkflow(p):
		return ""
	case j.Workflow != "":
		return p.WorkflowLink("/workflow", j.Workflow)
	case j.State != xqreply.JobUnknown:
		return ""
	}

	id := string(j.Ref())
	if _, err := r.xq().Workflow(string(p.Stream), id); err != nil {
		return ""
	}
	return p.WorkflowLink("/workflow", id)
}

// loadDeadLetter looks up the job's dead letter, without which it cannot be retried.
func (page *jobPage) loadDeadLetter(r *request, in subject) {
	found, err := r.do("XRANGE", in.Stream, page.DeadID, page.DeadID).Slice()
	if err != nil {
		return // the user may have no access to that stream
	}
	if len(found) == 0 {
		page.MissingFrom, page.MayRetry = in.Stream, false
		return
	}
	page.DeadLetter = in.Entry(page.DeadID)
	if l, ok := parseDeadLetter(in.Database, found[0]); ok && l.Reason != "" {
		page.Cause = l.Says()
	}
}

// failure is a failed attempt of a job.
type failure struct {
	Ended           string
	Consumer, Error display.Text
}

func failuresOf(attempts []xqreply.Attempt, now time.Time) (all []failure) {
	for _, a := range attempts {
		all = append(all, failure{timeAt(a.Ended, now), display.Text(a.Consumer), display.Text(errtext.WithCauses(a.Error))})
	}
	return all
}

// facts returns those of the job's numbers and times that apply.
func (j job) facts(now time.Time) []stat {
	all := []stat{
		{"Attempts", ""},
		{"Added", timeOf(j.ID, now)},
		{"Next attempt", timeAt(j.Due, now)},
		{"Started", timeAt(j.Started, now)},
		{"Finished", timeAt(j.Finished, now)},
	}
	if j.State == xqreply.JobScheduled {
		all[2].Name = "Due"
	} else if j.Attempts != nil {
		all[0].Value = display.Number(*j.Attempts)
	}
	all = slices.Insert(all, 0, stat{"Type", display.Text(j.Type).Short()})
	return slices.DeleteFunc(all, func(s stat) bool { return s.Value == "" })
}

// reports returns the texts that come from workers, formatted like the fields of an entry.
func (j job) reports() []field {
	var e entry
	add := func(name display.Text, text *string, applies bool) {
		if applies {
			e.Fields = append(e.Fields, field{Name: name, Value: display.Text(*text)})
		}
	}
	add("Consumer", &j.Consumer, j.Consumer != "")
	add("Progress", j.Progress, j.Progress != nil)
	add("Result", j.Result, j.Result != nil)
	all := e.Whole()
	for i, f := range all {
		if f.Indented == "" && strings.Contains(string(f.Value), "\n") {
			all[i].Block = blockOf(f.Value)
		}
	}
	return all
}
