package console

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// The units of the form's fields, expressed in the units of XQ.SET.
const (
	megabyte = 1e6
	days     = 24 * 3600 * 1000
)

// retentionForm is the form for changing a stream's retention. It previews the command before the user sends it.
type retentionForm struct {
	url.Values // the form's fields
	subject
	OnTopic bool
	Asked   bool   // the user has submitted the form
	Will    string // describes the retention after the change
	Deletes string // the entries that the change deletes; "" if there are none
	Command string // the XQ.SET command; "" if nothing would change
	Wrong   string // why the command cannot be sent
}

func (r *request) retentionForm(p subject, s *overview.Stream) *retentionForm {
	f := &retentionForm{Values: r.URL.Query(), subject: p, OnTopic: s.Topic != nil, Asked: r.URL.Query().Has("entries")}
	if !f.Asked {
		f.Values = retentionFields(policyOf(s.Settings))
	}
	words, err := f.settings()
	if err := cmp.Or(err, commands.CheckZeroLimits(nil, words)); err != nil {
		f.Wrong = "Invalid settings: " + strings.TrimPrefix(err.Error(), "ERR ")
		return f
	}
	f.Will = describeRetention(policyOf(words), perShard(f.OnTopic))
	if !slices.Equal(words, s.Settings) {
		f.Deletes = r.excess(s, words)
		if f.OnTopic {
			words = withPerShard(words)
		}
		f.Command, f.Wrong = r.preview(append([]display.Text{"XQ.SET", p.Stream}, words...))
	}
	return f
}

// retentionFields fills the form from a stream's current settings.
func retentionFields(p policy) url.Values {
	f := url.Values{
		"entries": {p.in(1, "MAXLEN", 0)}, "size": {p.in(megabyte, "MAXBYTES", 0)}, "age": {p.in(days, "MAXAGE", 0)},
		"refuse": {p.in(1, "REFUSE", 0)}, "refusesize": {p.in(megabyte, "REFUSEBYTES", 0)},
	}
	if p.has("ACKED") {
		f.Set("acked", "acked")
	}
	return f
}

// settings converts the form's fields to XQ.SET options.
func (f *retentionForm) settings() (all []display.Text, err error) {
	option := func(name display.Text, field string, unit float64) {
		text := f.Get(field)
		if text == "" {
			return
		}
		n, invalid := units(text, unit)
		err = cmp.Or(err, invalid)
		all = append(all, name, n)
	}
	option("MAXLEN", "entries", 1)
	option("MAXBYTES", "size", megabyte)
	option("MAXAGE", "age", days)
	if f.Get("acked") != "" {
		all = append(all, "ACKED")
	}
	option("REFUSE", "refuse", 1)
	option("REFUSEBYTES", "refusesize", megabyte)
	return all, err
}
