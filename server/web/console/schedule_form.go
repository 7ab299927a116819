package console

import (
	"cmp"
	"errors"
	"net/url"
	"strings"

	"github.com/millrace-io/millrace/internal/cron"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// scheduleForm is the form for adding a cron schedule. It previews the next times and the command.
type scheduleForm struct {
	url.Values // the form's fields
	subject
	Asked    bool     // the user has submitted the form
	Next     []string // the next occurrences, in the rule's zone
	Warnings []string // about a rule that is valid, but misleading
	Command  string   // the XQ.SCHEDULE command; "" if the form is incomplete
	Wrong    string   // why the command cannot be sent
}

// scheduleForm returns nil if the user may not schedule entries.
func (r *request) scheduleForm(p subject, form url.Values) *scheduleForm {
	if !r.may("XQ.SCHEDULE", p.Stream, "", "IN", 0, "*", "", "") {
		return nil
	}
	f := &scheduleForm{Values: form, subject: p, Asked: form.Has("cron")}
	if _, err := cron.Parse("@daily", r.zone.String()); err == nil && !f.Asked {
		f.Set("tz", r.zone.String())
	}
	text, zone := strings.TrimSpace(f.Get("cron")), cmp.Or(strings.TrimSpace(f.Get("tz")), "UTC")
	if text == "" {
		return f
	}
	rule, err := cron.Parse(text, zone)
	if err != nil {
		f.Wrong = "Cannot schedule: " + err.Error()
		return f
	}
	f.Next, f.Warnings = rule.Preview(r.now()), cron.Warnings(text)
	if f.Get("name") == "" || f.Get("fields") == "" {
		return f
	}
	fields, err := parseFieldLines(f.Get("fields"))
	if err != nil {
		f.Wrong = "Cannot schedule: " + err.Error()
		return f
	}
	words := []display.Text{"XQ.SCHEDULE", p.Stream, display.Text(f.Get("name"))}
	if f.Get("replace") == "" {
		words = append(words, "NX")
	}
	words = append(words, "CRON", display.Text(text), "TZ", display.Text(zone), "*")
	f.Command, f.Wrong = r.preview(append(words, display.Texts(fields)...))
	return f
}

// addSchedule sends the command for the fields of the form.
func addSchedule(r *request, p subject) (string, error) {
	f := r.scheduleForm(p, r.PostForm)
	switch {
	case f == nil:
		return "", errors.New("you do not have permission to run XQ.SCHEDULE on " + p.Stream.String())
	case f.Wrong != "":
		return "", errors.New(f.Wrong)
	case f.Command == "":
		return "", errors.New("enter a name, a cron rule and at least one field")
	}
	words, err := split(f.Command)
	if err != nil {
		return "", err
	}
	name := display.Text(words[2]).String()
	switch added, err := r.do(words[0], redisconn.Args(words[1:])...).Int(); {
	case err != nil:
		return "", err
	case added == 0 && words[3] == "NX":
		return "", errors.New(name + " is already scheduled: choose another name, or select Replace")
	}
	return "Scheduled " + name + ".", nil
}
