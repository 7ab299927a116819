package queueopts_test

import (
	"slices"
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

func TestRowsAreComplete(t *testing.T) {
	for _, o := range queueopts.All {
		v, stored := o.Values[0], o != queueopts.PerShard
		switch {
		case v.Flag == "" || v.Usage == "" || v.API == "":
			t.Errorf("%s lacks its flag or API field", o.Token)
		case stored && (v.Field == "" || v.Input.Name == "" || v.Input.Label == ""):
			t.Errorf("%s lacks its field or input", o.Token)
		case stored && o.Label == "" && slices.Contains(queueopts.Group, o):
			t.Errorf("%s lacks its label", o.Token)
		case v.Kind.IsNumber() && v.Max <= v.Min:
			t.Errorf("%s lacks its range", o.Token)
		case o.Level > feature.Rules && len(o.Arguments()) != 1:
			t.Errorf("%s must have one value: released clients assume that of unknown options", o.Token)
		}
		for _, token := range slices.Concat(o.Needs, o.Excludes) {
			if other := queueopts.All.Find(token); other == nil || slices.Contains(queueopts.Group, other) != slices.Contains(queueopts.Group, o) {
				t.Errorf("%s refers to the unknown option %s", o.Token, token)
			}
		}
	}
}

func TestNewOptionsHaveANewLevel(t *testing.T) {
	const in040 = 24
	if n := len(queueopts.All.Where(func(o *queueopts.Option) bool { return o.Level <= feature.Rules })); n != in040 {
		t.Errorf("%d options have a level of 0.4.0 or before, but that release has %d", n, in040)
	}
}

func TestNamesAreUnique(t *testing.T) {
	seen := map[[2]string]bool{}
	for _, o := range queueopts.All.Where(func(o *queueopts.Option) bool { return o != queueopts.PerShard }) {
		for _, v := range o.Values {
			for _, name := range [][2]string{{"field", v.Field}, {"flag", v.Flag}, {"API field", v.API}, {"input", v.Input.Name}} {
				if name[1] != "" && seen[name] {
					t.Errorf("%s repeats the %s %s", o.Token, name[0], name[1])
				}
				seen[name] = true
			}
		}
	}
}
