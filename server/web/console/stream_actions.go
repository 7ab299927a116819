package console

import (
	"errors"
	"fmt"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/xq/plan"
)

// makeStream creates an empty stream or topic, with a first group if the form names one.
func makeStream(r *request) (string, error) {
	name, group := r.PostFormValue("name"), r.PostFormValue("group")
	if name == "" {
		return "", errors.New("enter a name for the stream")
	}
	if n, err := r.do("EXISTS", name).Int(); err != nil || n > 0 {
		return "", errors.Join(err, errors.New("key "+display.Text(name).String()+" already exists"))
	}
	if r.PostForm.Has("shards") {
		return makeTopic(r, name, group)
	}
	made := "Created stream " + display.Text(name).String()
	if group != "" {
		err := r.do("XGROUP", "CREATE", name, group, "0", "MKSTREAM").Err()
		return made + " with consumer group " + display.Text(group).String() + ".", err
	}
	// No command creates just an empty stream, so a group is created with it and removed again.
	for _, command := range [][]any{{"MULTI"}, {"XGROUP", "CREATE", name, "-", "0", "MKSTREAM"}, {"XGROUP", "DESTROY", name, "-"}, {"EXEC"}} {
		if err := r.do(command[0].(string), command[1:]...).Err(); err != nil {
			return "", err
		}
	}
	return made + ".", nil
}

// addEntry adds an entry from a form with one name=value field per line, or a JSON object.
func addEntry(r *request, p subject) (string, error) {
	fields, err := parseFieldLines(r.PostFormValue("fields"))
	if err != nil {
		return "", err
	}
	id, err := r.do("XADD", append([]any{p.Stream, "*"}, redisconn.Args(fields)...)...).Text()
	return "Added " + id + ".", err
}

// parseFieldLines returns the alternating names and values of an entry that has one name=value per line, or is a JSON object.
func parseFieldLines(text string) (fields []string, err error) {
	if start := strings.TrimSpace(text); strings.HasPrefix(start, "{") || strings.HasPrefix(start, "[") {
		return parseJSONFields(start)
	}
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n")
		if line == "" {
			continue
		}
		name, value, ok := strings.Cut(line, "=")
		if !ok {
			return nil, errors.New("invalid field " + display.Text(line).String() + ": use the format name=value")
		}
		fields = append(fields, name, value)
	}
	if fields == nil {
		return nil, errors.New("an entry needs at least one field")
	}
	return fields, nil
}

func addAgain(r *request, p subject) (string, error) {
	e, err := r.entry(p, r.PostFormValue("id"))
	switch {
	case err != nil:
		return "", err
	case e == nil:
		return "", errors.New("the entry is no longer in the stream")
	}
	args := []any{p.Stream, "*"}
	for _, f := range e.Fields {
		args = append(args, f.Name, f.Value)
	}
	id, err := r.do("XADD", args...).Text()
	if s, infoErr := r.stream(p); infoErr == nil && policyOf(s.Settings).has("UNIQUEBY") {
		return "Job " + id + " is the copy, or an earlier job with the same key that has absorbed it. Every consumer group will receive it.", err
	}
	return "Added a copy as " + id + ". Every consumer group will receive it.", err
}

func deleteEntry(r *request, p subject) (string, error) {
	id := r.PostFormValue("id")
	deletion, err := r.planner().DeleteEntry(string(p.Stream), id)
	if err != nil {
		return "", err
	}
	done, err := r.apply(deletion, "Delete entry "+id+" from "+p.Stream.String()+"?", "Delete 1 entry")
	return "Deleted " + display.Count(done.Entries, "entry", "entries") + ".", err
}

// trimStream trims a stream to a number of entries, or to the entries since a given time.
func trimStream(r *request, p subject) (string, error) {
	trim, err := r.planTrim(p)
	if err != nil || trim.Entries.N == 0 {
		return "Nothing to trim.", err
	}
	oldest := trim.Entries.String()
	done, err := r.apply(trim, "Trim the oldest "+oldest+" of "+p.Stream.String()+" and keep "+display.Number(int64(trim.Kept))+"?", "Trim "+oldest)
	return "Trimmed " + display.Count(done.Entries, "entry", "entries") + ".", err
}

func (r *request) planTrim(p subject) (plan.Plan, error) {
	if since := r.PostFormValue("since"); since != "" {
		first, err := r.position(since)
		if err != nil {
			return plan.Plan{}, err
		}
		return r.planner().TrimBefore(string(p.Stream), first)
	}
	keep, err := parseNumber(r.PostFormValue("keep"), 1)
	if err != nil {
		return plan.Plan{}, fmt.Errorf("enter the number of entries to keep, or a time: %w", err)
	}
	return r.planner().TrimTo(string(p.Stream), int(keep))
}

func deleteStream(r *request, p subject) (string, error) {
	s, err := r.completeStream(p)
	if err != nil {
		return "", err
	}
	kind := "stream"
	if s.Topic != nil {
		kind = "topic"
	}
	deletion, err := r.planner().DeleteStream(string(p.Stream))
	what := kind + " " + p.Stream.String() + " with " + deletion.Contents
	if err == nil {
		_, err = r.apply(deletion, "Delete "+what+"?", "Delete "+kind)
	}
	return "Deleted " + what + ".", err
}
