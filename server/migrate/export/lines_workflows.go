package export

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/streams"
)

// A line of type "waiting" has a job that waits for others. Each name in it refers to an earlier line of the
// key: of type "scheduled" or "waiting", or of type "dependency" for a job that has an entry or has ended.

// workflows writes the waiting jobs of a stream. w may be nil.
func (l *lines) workflows(w *workflow.Graph) {
	written := map[workflow.Key]bool{}
	for _, j := range w.InOrder() {
		for _, name := range j.After {
			d := w.Dependency(workflow.Key{Name: name, Group: j.Group})
			isScheduled := d.ID.IsZero() && (d.State == workflow.Open || d.State == workflow.Blocked)
			if !isScheduled && !written[d.Key] {
				written[d.Key] = true
				l.dependency(d)
			}
		}
		var always member
		if j.Always {
			always = member{"always", true}
		}
		l.write("waiting", member{"group", j.Group}, member{"name", j.Name}, member{"after", j.After}, always, member{"fields", j.Fields})
	}
}

func (l *lines) dependency(d *workflow.Dependency) {
	state := d.State.String()
	if d.Dropped {
		state = commands.ImportedDropped
	}
	var id, result member
	if !d.ID.IsZero() {
		id = member{"id", d.ID}
	}
	if d.Result != "" {
		result = member{"result", d.Result}
	}
	if d.State == workflow.Dead && d.Step != nil && !d.Step.DeadID.IsZero() {
		result = member{"result", d.Step.DeadID.String()}
	}
	l.write("dependency", member{"group", d.Group}, member{"name", d.Name}, id, member{"state", state}, result)
}

// partialWorkflows holds what the lines of a key have defined so far.
type partialWorkflows struct {
	runsOnce     map[string]bool // by the name of a scheduled or waiting job
	dependencies map[workflow.Key]*line
}

// add checks a line of any type, and returns the command for a waiting job, or nil.
func (w *partialWorkflows) add(l *line) (command [][]byte, err error) {
	if l.Type != "scheduled" && l.Type != "waiting" && l.Type != "dependency" {
		return nil, nil
	}
	if w.runsOnce == nil {
		w.runsOnce, w.dependencies = map[string]bool{}, map[workflow.Key]*line{}
	}
	_, defined := w.runsOnce[string(l.Name)]
	switch l.Type {
	case "dependency":
		w.dependencies[workflow.Key{Name: string(l.Name), Group: string(l.Group)}] = l
		return nil, nil
	case "waiting":
		if defined {
			return nil, fmt.Errorf("the name %.100q occurs twice in stream %.100q", l.Name, l.Key)
		}
		command, err = w.command(l)
	}
	w.runsOnce[string(l.Name)] = l.Every == 0 && l.Cron == nil
	return command, err
}

// command returns an XQ.SCHEDULE that carries the outcomes of its dependencies. So it does not matter whether
// the node has released earlier jobs in the meantime.
func (w *partialWorkflows) command(l *line) ([][]byte, error) {
	var outcomes [][]byte
	for _, name := range l.After {
		d := w.dependencies[workflow.Key{Name: string(name), Group: string(l.Group)}]
		switch {
		case d != nil:
			var id streams.ID
			if d.ID != nil {
				id = d.ID.ID
			}
			outcomes = append(outcomes, name, id.AppendText(nil), d.State, d.Result)
		case !w.runsOnce[string(name)]:
			return nil, fmt.Errorf("job %.100q waits for %.100q, which no earlier line of the stream defines as a job that runs once", l.Name, name)
		}
	}
	command := [][]byte{[]byte("XQ.SCHEDULE"), l.Key, l.Name, []byte("AFTER"), l.Group, []byte(strconv.Itoa(len(l.After)))}
	command = append(command, l.After...)
	if l.Always {
		command = append(command, []byte("ALWAYS"))
	}
	command = append(append(command, []byte("IMPORTED"), []byte(strconv.Itoa(len(outcomes)/4))), outcomes...)
	command = append(append(command, []byte("*")), l.Fields...)
	if err := commands.CheckWaitingJob(command); err != nil {
		return nil, fmt.Errorf("invalid waiting job %.100q: %w", l.Name, err)
	}
	return command, nil
}

// names are the names of jobs.
type names [][]byte

func (n *names) UnmarshalJSON(b []byte) error {
	if string(b) == "null" || (*words)(n).UnmarshalJSON(b) != nil {
		return errors.New(`expected "after" as an array of names`)
	}
	if *n == nil {
		*n = names{}
	}
	return nil
}
