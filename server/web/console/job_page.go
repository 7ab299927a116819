package console

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// jobPage shows one job of a work queue, even after its entry is gone.
type jobPage struct {
	subject
	job
	Facts      []stat
	Reports    []field // the error, the progress and the result
	Fields     []field // empty if the stream does not have the entry
	DeadLetter string  // the URL of the dead letter, if known
	HasHistory bool
}

func loadJob(r *request) (string, any, error) {
	p, err := r.subject()
	if err != nil {
		return "", nil, err
	}
	id := strings.TrimSpace(r.URL.Query().Get("id"))
	if !idPattern.MatchString(id) {
		return "", nil, errEntryID
	}
	g, err := r.group(p)
	if err != nil {
		return "", nil, err
	}
	j, err := r.job(p, g, id, time.Now().Add(searchTimeout))
	if err != nil {
		return "", nil, err
	}
	settings := policyOf(g.Settings)
	page := &jobPage{subject: p, job: j, Facts: j.facts(r.now()), Reports: j.reports(), HasHistory: settings.has("HISTORY")}
	if j.DeadID != "" && settings.DeadLetters() != "" {
		page.DeadLetter = subjectOf(p.Database, settings.DeadLetters(), "").Entry(j.DeadID)
	}
	e, err := r.entry(p, id)
	if e != nil {
		page.Fields = e.Whole()
	}
	return "Job " + id + " of " + p.Stream.Short(), page, err
}

// facts returns those of the job's numbers and times that apply.
func (j job) facts(now time.Time) []stat {
	all := []stat{
		{"Attempts", ""},
		{"Added", timeOf(j.ID, now)},
		{"Next attempt", timeOf(strconv.FormatInt(j.Due, 10), now)},
		{"Finished", timeOf(strconv.FormatInt(j.Finished, 10), now)},
	}
	if j.Attempts != nil {
		all[0].Value = display.Number(*j.Attempts)
	}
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
	add("Last error", &j.Error, j.Error != "")
	add("Progress", j.Progress, j.Progress != nil)
	add("Result", j.Result, j.Result != nil)
	return e.Whole()
}

func cancelJob(r *request, p subject) (string, error) {
	id := r.PostFormValue("id")
	if !idPattern.MatchString(id) {
		return "", errEntryID
	}
	q := &question{
		"Cancel job " + id + " of " + p.Stream.String() + "?", "Cancel job",
		"This deletes the entry for all consumer groups, and cannot be undone. A worker that has the job is notified at its next heartbeat.",
	}
	if err := q.ask(r); err != nil {
		return "", err
	}
	aborted, err := r.xq().Abort(string(p.Stream), id)
	if err == nil && !slices.Contains(aborted, true) {
		return "", errors.New("job " + id + " has already finished, or does not exist")
	}
	return "Cancelled job " + id + ".", err
}
