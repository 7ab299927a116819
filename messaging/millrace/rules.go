package millrace

import (
	"errors"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/messaging"
)

// AppliesRules implements messaging.RuleSource.
func (*member) AppliesRules() {}

// AppliesRules implements messaging.RuleSource.
func (*listener) AppliesRules() {}

// checkRules returns the filter of a subscription, or an error if not all of its rules can be applied.
func checkRules(s *messaging.Subscription, has *capabilities) (*filter.Filter, error) {
	if s.Rules.NeedServer() && (s.Group == "" || !has.millrace) {
		return nil, fmt.Errorf("%w: all Rules except Filter need a Group, and Millrace", errors.ErrUnsupported)
	}
	return filter.ByField(s.Rules.Filter)
}

// checkRate rejects a Rate for the whole group that the server would apply to each of several shards.
func checkRate(r *messaging.Rules, topic string, l layout) error {
	if l.shards <= 1 || r.Rate == (messaging.Rate{}) || r.RatePerShard {
		return nil
	}
	return fmt.Errorf("%w: Rules.Rate applies to each of the %d shards of %q: give the rate for one shard, and set RatePerShard",
		errors.ErrUnsupported, l.shards, topic)
}

// appendRules appends the options of XQ.SET that select and order the messages.
func (m *member) appendRules(args []any, l layout) []any {
	r := m.s.Rules
	if r.FairBy == messaging.KeyField && l.key != "" {
		r.FairBy = l.key
	}
	option := func(given bool, words ...any) {
		if given {
			args = append(args, words...)
		}
	}
	for _, t := range m.filter.Terms() {
		args = append(args, "FILTER", t.Field, t.Pattern)
	}
	option(m.orderBy(l) != "", "ORDERBY", m.orderBy(l))
	option(r.Batch != 0, "BATCH", r.Batch)
	option(r.FairBy != "", "FAIRBY", r.FairBy)
	option(r.KeyLimit != 0, "KEYLIMIT", r.KeyLimit)
	option(r.PriorityBy != "", "PRIORITYBY", r.PriorityBy)
	option(r.Rate != messaging.Rate{}, "RATE", r.Rate.Count, r.Rate.Per.Milliseconds())
	option(r.Rate != messaging.Rate{} && (r.RatePerShard || l.shards == 1), "PERSHARD")
	option(r.KeyRate != messaging.Rate{}, "KEYRATE", r.KeyRate.Count, r.KeyRate.Per.Milliseconds())
	option(r.Expire != 0, "EXPIRE", r.Expire.Milliseconds())
	option(r.Exclusive, "EXCLUSIVE")
	return args
}

// orderBy returns the field of the group's ORDERBY, or "" if it has none.
func (m *member) orderBy(l layout) string {
	if m.s.Rules.FairBy != "" || m.s.Rules.PriorityBy != "" {
		return ""
	}
	return l.orderField()
}

// passes reports whether the entry matches a filter, which may be nil.
func (e *entry) passes(f *filter.Filter) bool {
	var fields [][]byte
	for _, t := range f.Terms() {
		if i := slices.IndexFunc(e.fields, func(has field) bool { return has.name == t.Field }); i >= 0 {
			fields = append(fields, []byte(t.Field), []byte(e.fields[i].value))
		}
	}
	return f.Matches(fields)
}
