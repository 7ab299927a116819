package console

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// policyForm is the form for changing a group's policy. It previews the command before the user sends it.
type policyForm struct {
	url.Values // the form's fields
	queue
	Will    queue  // the group after the change
	Command string // the XQ.SET command; "" if nothing would change
	Wrong   string // why the command cannot be sent
}

func (r *request) policyForm(q queue) *policyForm {
	f := &policyForm{Values: r.URL.Query(), queue: q}
	if !f.Has("wait") {
		f.Values = fieldsOf(q)
		fillRules(f.Values, q.policy)
	}
	words, err := f.settings()
	if err != nil {
		f.Wrong = "Invalid settings: " + err.Error()
		return f
	}
	f.Will = queue{q.subject, policyOf(words), &overview.Group{Shards: q.group.Shards}}
	if !slices.Equal(words, q.group.Settings) {
		if q.OnTopic() {
			words = withPerShard(words)
		}
		f.Command, f.Wrong = r.preview(append([]display.Text{"XQ.SET", q.Stream, "GROUP", q.subject.Group}, words...))
	}
	return f
}

// preview formats a command as a user would type it. wrong is set if this user may not send the command.
func (r *request) preview(command []display.Text) (text, wrong string) {
	var words []string
	for _, w := range command {
		words = append(words, string(w))
	}
	text = formatCommand(words)
	if !r.may(arguments(words)...) {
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

// arguments converts the words of a command to arguments for do.
func arguments(words []string) []any {
	args := make([]any, len(words))
	for i, w := range words {
		args[i] = w
	}
	return args
}

// fieldsOf fills the form from a group's policy. For a group without a policy, it uses typical work queue values.
func fieldsOf(q queue) url.Values {
	seconds := func(option display.Text, i int) []string { return []string{q.in(1000, option, i)} }
	if !q.has("ACKWAIT") {
		return url.Values{"wait": {"30"}, "times": {"5"}, "dead": {quoted(overview.DeadLetterName(q.Stream))}, "silent": seconds("CONSUMERIDLE", 0), "unread": seconds("GROUPIDLE", 0)}
	}
	f := url.Values{
		"wait": seconds("ACKWAIT", 0), "first": seconds("BACKOFF", 0), "longest": seconds("BACKOFF", 1),
		"times": {string(q.value("DEADLETTER", 0))}, "most": {string(q.value("MAXINFLIGHT", 0))},
		"silent": seconds("CONSUMERIDLE", 0), "unread": seconds("GROUPIDLE", 0),
	}
	if q.has("DEADLETTER") {
		f.Set("dead", quoted(string(q.DeadLetters())))
	}
	if q.has("ORDERBY") {
		f.Set("order", quoted(string(q.value("ORDERBY", 0))))
	}
	return f
}

// settings converts the form's fields to XQ.SET options.
func (f *policyForm) settings() (all []display.Text, err error) {
	ms := func(field, usual string) display.Text {
		n, invalid := milliseconds(cmp.Or(f.Get(field), usual))
		err = cmp.Or(err, invalid)
		return n
	}
	if f.Get("wait") != "" {
		all = append(all, "ACKWAIT", ms("wait", ""))
		if f.Get("first")+f.Get("longest") != "" {
			all = append(all, "BACKOFF", ms("first", "1"), ms("longest", "60"))
		}
		if f.Get("times")+f.Get("dead") != "" {
			if f.Get("times") == "" || f.Get("dead") == "" {
				return nil, errors.New("set both the maximum deliveries and the dead-letter queue, or neither")
			}
			all = append(all, "DEADLETTER", display.Text(f.Get("times")), parseName(f.Get("dead")))
		}
		if f.Get("order") != "" {
			all = append(all, "ORDERBY", parseName(f.Get("order")))
		}
		if f.Get("most") != "" {
			all = append(all, "MAXINFLIGHT", display.Text(f.Get("most")))
		}
	}
	if f.Get("silent") != "" {
		all = append(all, "CONSUMERIDLE", ms("silent", ""))
	}
	if f.Get("unread") != "" {
		all = append(all, "GROUPIDLE", ms("unread", ""))
	}
	rules, invalid := ruleSettings(f.Values)
	return append(all, rules...), cmp.Or(err, invalid)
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

// setPolicy sends the command that the form previewed.
func setPolicy(r *request, p subject) (string, error) {
	words, err := split(r.PostFormValue("command"))
	if err != nil || len(words) < 2 || words[0] != "XQ.SET" {
		return "", errors.New("the form does not contain an XQ.SET command")
	}
	if err := r.confirmDeletions(p.Database, words); err != nil {
		return "", err
	}
	err = r.do(words[0], arguments(words[1:])...).Err()
	if redis.HasErrorPrefix(err, "CROSSSLOT") {
		return "", errors.New("the dead-letter queue must be in the same hash slot as its stream: use a name such as " + quoted(overview.DeadLetterName(display.Text(words[1]))))
	}
	return "Applied: " + r.PostFormValue("command"), err
}
