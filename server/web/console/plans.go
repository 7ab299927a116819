package console

import (
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/xq/plan"
	"github.com/millrace-io/millrace/streams"
)

// The fields in which a confirmation carries the bound of its plan.
const (
	lastField    = "last"
	countField   = "count"
	replaysField = "replays"
)

// planner returns the planner for an action. After a confirmation, it plans within what was confirmed.
func (r *request) planner() plan.Planner {
	planner := plan.Planner{Client: r.xq()}
	last, isID := streams.ParseID([]byte(r.PostFormValue(lastField)), 0)
	if n, err := strconv.Atoi(r.PostFormValue(countField)); isID && err == nil && r.PostFormValue(yes) != "" {
		planner.Within = &plan.Bound{Last: last, Entries: n, Replays: r.PostFormValue(replaysField) == "true"}
	}
	return planner
}

// apply runs a plan. If it has an effect or a warning, the user must first confirm it, in reply to a question.
func (r *request) apply(p plan.Plan, text, button string) (plan.Result, error) {
	if p.String() == "" || (r.PostFormValue(yes) != "" && !p.Grown) {
		return p.Run()
	}
	r.PostForm.Del(yes)
	bound := p.Bound()
	r.PostForm.Set(lastField, bound.Last.String())
	r.PostForm.Set(countField, strconv.Itoa(bound.Entries))
	r.PostForm.Set(replaysField, strconv.FormatBool(bound.Replays))
	return plan.Result{}, &question{Text: text, Button: button, Note: describePlan(p) + " This cannot be undone.", Commands: formatCommands(p.Commands)}
}

// describePlan returns a sentence for the effect and for each warning.
func describePlan(p plan.Plan) string {
	var sentences []string
	for _, phrase := range append([]string{p.Effect}, p.Warnings...) {
		if phrase != "" {
			sentences = append(sentences, "This "+phrase+".")
		}
	}
	return strings.Join(sentences, " ")
}

// formatCommands formats the first commands of a plan, one per line, and marks what it omits.
func formatCommands(commands [][]string) string {
	const maxCommands, maxLen = 5, 500
	var lines []string
	for _, command := range commands[:min(len(commands), maxCommands)] {
		line := formatCommand(command)
		if len(line) > maxLen {
			line = clip.Text(line, maxLen) + " ..."
		}
		lines = append(lines, line)
	}
	if more := len(commands) - maxCommands; more > 0 {
		lines = append(lines, "... and "+display.Count(more, "more command", "more commands"))
	}
	return strings.Join(lines, "\n")
}

// previewSettings describes the plan for a settings command that preview has formatted. It returns ""
// if there is none: applying the command then reports why.
func (r *request) previewSettings(command string) string {
	words, err := split(command)
	if err != nil {
		return ""
	}
	p, err := r.planner().Settings(words)
	if err != nil {
		return ""
	}
	return describePlan(p)
}

// position returns the lowest ID at a time that the user has entered, which must not be in the future.
func (r *request) position(text string) (streams.ID, error) {
	at, err := parseTime(text, r.zone)
	if err != nil {
		return streams.ID{}, err
	}
	return streams.ID{Ms: uint64(max(at.UnixMilli(), 0))}, plan.CheckTime(at, time.Now().In(r.zone))
}
