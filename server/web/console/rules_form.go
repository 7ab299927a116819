package console

import (
	"cmp"
	"errors"
	"net/url"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
)

// ruleField is a field of the policy form for one value of a delivery rule.
type ruleField struct {
	Name, Label, Placeholder string

	option  display.Text
	index   int // 1 for the window of a rate
	seconds bool
}

// ruleFields are in the order in which XQ.INFO lists the settings.
var ruleFields = []ruleField{
	{"batch", "Batch size per ordered value", "1", "BATCH", 0, false},
	{"fair", "Fair by field", "none", "FAIRBY", 0, false},
	{"keylimit", "Max in flight per value", "no limit", "KEYLIMIT", 0, false},
	{"priority", "Priority field", "none", "PRIORITYBY", 0, false},
	{"rate", "Rate limit", "no limit", "RATE", 0, false},
	{"window", "Rate window (s)", "1", "RATE", 1, true},
	{"keyrate", "Rate limit per value", "no limit", "KEYRATE", 0, false},
	{"keywindow", "Rate window per value (s)", "1", "KEYRATE", 1, true},
	{"expire", "Expire after (s)", "never", "EXPIRE", 0, true},
}

// RuleFields returns ruleFields for the template.
func (f *policyForm) RuleFields() []ruleField { return ruleFields }

// fillRules adds a group's delivery rules to the form.
func fillRules(form url.Values, p policy) {
	var filters []string
	for _, o := range p {
		if o[0] == "FILTER" {
			filters = append(filters, string(o[1]), string(o[2]))
		}
	}
	form.Set("filter", formatCommand(filters))
	for _, f := range ruleFields {
		if f.seconds {
			form.Set(f.Name, p.in(1000, f.option, f.index))
		} else if p.has(f.option) {
			form.Set(f.Name, quoted(string(p.value(f.option, f.index))))
		}
	}
	if p.has("EXCLUSIVE") {
		form.Set("exclusive", "on")
	}
}

// ruleSettings is the inverse of fillRules.
func ruleSettings(form url.Values) (all []display.Text, err error) {
	filters, err := split(strings.TrimSpace(form.Get("filter")))
	if err != nil || len(filters)%2 != 0 {
		return nil, errors.New("enter each filter as a field and a pattern, such as: type order.*")
	}
	for i := 0; i < len(filters); i += 2 {
		all = append(all, "FILTER", display.Text(filters[i]), display.Text(filters[i+1]))
	}
	for i, f := range ruleFields {
		if form.Get(ruleFields[i-f.index].Name) == "" {
			continue
		}
		value := parseName(form.Get(f.Name))
		if f.seconds {
			value, err = milliseconds(cmp.Or(form.Get(f.Name), f.Placeholder))
		}
		if err != nil {
			return nil, err
		}
		if f.index == 0 {
			all = append(all, f.option)
		}
		all = append(all, value)
	}
	if form.Get("exclusive") != "" {
		all = append(all, "EXCLUSIVE")
	}
	return all, nil
}
