package console

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// retentionForm is the form for changing a stream's retention. It previews the command before the user sends it.
type retentionForm struct {
	edits
	subject
	OnTopic bool
	Asked   bool   // the user has submitted the form
	Will    string // describes the retention after the change
	Effects string // what the change deletes, now or later; "" if nothing
	Command string // the XQ.SET or XQ.ALTER command; "" if nothing would change
	Wrong   string // why the command cannot be sent
}

func (r *request) retentionForm(p subject, s *overview.Stream, form url.Values) *retentionForm {
	current, asked := policyOf(s.Settings).fields(), form.Has("entries")
	if !asked {
		form = current
	}
	f := &retentionForm{edits: editsOf(current, form), subject: p, OnTopic: s.Topic != nil, Asked: asked}
	words, err := settingsIn(queueopts.Stream, f.Values)
	if err := cmp.Or(err, commands.CheckZeroLimits(words), checkKeySettings(words)); err != nil {
		f.Wrong = "Invalid settings: " + strings.TrimPrefix(err.Error(), "ERR ")
		return f
	}
	f.Will = describeRetention(s, words)
	if !slices.Equal(words, s.Settings) {
		if f.OnTopic {
			words = withPerShard(words)
		}
		f.Command, f.Wrong = r.preview(replaceCommand(policyOf(s.Settings), words, p.Stream))
		f.Effects = r.previewSettings(f.Command)
	}
	return f
}

// applyRetention applies the edits in the retention form to the stream's current settings.
func applyRetention(r *request, p subject) (string, error) {
	s, err := r.completeStream(p)
	if err != nil {
		return "", err
	}
	f := r.retentionForm(p, s, r.PostForm)
	return setPolicy(r, p, f.Command, f.Wrong)
}

// checkKeySettings rejects a wrong combination of UNIQUEBY, COMPACTBY and their options.
func checkKeySettings(words []display.Text) error {
	sticky := slices.DeleteFunc(policyOf(words), func(option []display.Text) bool { return !queueopts.Describe(option[0]).Sticky })
	return commands.CheckNewSettings(commands.ArgsOf(slices.Concat([]display.Text{"XQ.SET", ""}, slices.Concat(sticky...))))
}

// Inputs returns the form's fields for the template.
func (f *retentionForm) Inputs() []input { return inputsOf(queueopts.Stream, f.Values) }
