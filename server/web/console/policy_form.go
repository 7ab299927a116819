package console

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// policyForm is the form for changing a group's policy. It previews the command before the user sends it.
type policyForm struct {
	edits
	queue
	Will    queue  // the group after the change
	Effects string // what the change skips or deletes; "" if nothing
	Command string // the XQ.SET command; "" if nothing would change
	Wrong   string // why the command cannot be sent
}

func (r *request) policyForm(q queue, form url.Values) *policyForm {
	if !form.Has("wait") {
		form = fieldsOf(q)
	}
	f := &policyForm{edits: editsOf(q.fields(), form), queue: q}
	words, err := f.settings()
	if err != nil {
		f.Wrong = "Invalid settings: " + err.Error()
		return f
	}
	words = withoutZeroHistory(words)
	f.Will = queue{q.subject, policyOf(words), &overview.Group{Shards: q.group.Shards}}
	if !slices.Equal(words, q.group.Settings) {
		words = append(words, q.historyResets(f.Will.policy)...)
		if q.OnTopic() {
			words = withPerShard(words)
		}
		f.Command, f.Wrong = r.preview(replaceCommand(q.policy, words, q.Stream, "GROUP", q.subject.Group))
		f.Effects = r.previewSettings(f.Command)
	}
	return f
}

// replaceCommand returns the command that replaces all settings of a stream or a group. XQ.SET would keep
// some that it omits.
func replaceCommand(old policy, words []display.Text, target ...display.Text) []display.Text {
	next, kept := policyOf(words), false
	var unset []display.Text
	for _, option := range old {
		if token := option[0]; !next.has(token) {
			o := queueopts.Describe(token)
			kept = kept || ((o.Sticky || o.Safeguard) && (!o.Queue || next.has("ACKWAIT")))
			unset = append(unset, token)
		}
	}
	if !kept {
		return slices.Concat([]display.Text{"XQ.SET"}, target, words)
	}
	return slices.Concat([]display.Text{"XQ.ALTER"}, target, words, []display.Text{"UNSET"}, slices.Compact(unset))
}

// preview formats a command as a user would type it. wrong is set if this user may not send the command.
func (r *request) preview(command []display.Text) (text, wrong string) {
	var words []string
	for _, w := range command {
		words = append(words, string(w))
	}
	text = formatCommand(words)
	if !r.may(redisconn.Args(words)...) {
		wrong = "You do not have permission to run " + text
	}
	return text, wrong
}

// formatCommand formats a command as a user would type it.
func formatCommand(command []string) string {
	words := make([]string, len(command))
	for i, w := range command {
		words[i] = quoted(w)
	}
	return strings.Join(words, " ")
}

// fieldsOf fills the form from a group's policy. For a group without a policy, it uses typical work queue values.
func fieldsOf(q queue) url.Values {
	form := q.fields()
	if !q.has("ACKWAIT") {
		form.Set("wait", "30")
		form.Set("times", "5")
		form.Set("dead", quoted(queueopts.DeadLetterName(string(q.Stream))))
	}
	return form
}

// Inputs returns the form's fields for the template.
func (f *policyForm) Inputs() []input {
	supported := func(o *queueopts.Option) bool { return o.Token != "GROUPIDLE" || !f.OnTopic() }
	return inputsOf(queueopts.Group.Where(supported).WithLast("CONSUMERIDLE", "GROUPIDLE"), f.Values)
}

// settings converts the form's fields to XQ.SET options.
func (f *policyForm) settings() ([]display.Text, error) {
	if f.Get("wait") == "" {
		return settingsIn(queueopts.Group.Where(func(o *queueopts.Option) bool { return !o.Basic() && !o.Sticky }), f.Values)
	}
	if (f.Get("times") == "") != (f.Get("dead") == "") {
		return nil, errors.New("set both the maximum deliveries and the dead-letter queue, or neither")
	}
	return settingsIn(queueopts.Group, f.Values)
}

// parseName parses a name that a user typed, either plain or quoted as in redis-cli.
func parseName(text string) display.Text {
	if strings.HasPrefix(text, `"`) {
		if args, err := split(text); err == nil && len(args) == 1 {
			text = args[0]
		}
	}
	return display.Text(text)
}

// applyPolicy applies the edits in the policy form to the group's current settings.
func applyPolicy(r *request, p subject) (string, error) {
	g, err := r.group(p)
	if err != nil {
		return "", err
	}
	f := r.policyForm(queue{p, policyOf(g.Settings), g}, r.PostForm)
	return setPolicy(r, p, f.Command, f.Wrong)
}

// setPolicy sends the command of a settings form, unless the form is wrong.
func setPolicy(r *request, p subject, command, wrong string) (string, error) {
	if wrong != "" {
		return "", errors.New(wrong)
	}
	if command == "" {
		return "Nothing to change: these are the current settings.", nil
	}
	words, err := split(command)
	if err != nil {
		return "", err
	}
	change, err := r.planner().Settings(words)
	if err == nil {
		_, err = r.apply(change, "Apply the new settings to "+cmp.Or(p.Group, p.Stream).String()+"?", "Apply settings")
	}
	if errcode.Is(err, errcode.CrossSlot) {
		return "", errors.New("the dead-letter queue must be in the same hash slot as its stream: use a name such as " + quoted(queueopts.DeadLetterName(words[1])))
	}
	return "Applied: " + command, err
}
