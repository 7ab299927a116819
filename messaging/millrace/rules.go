package millrace

import (
	"cmp"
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
	if len(s.Types) > 0 && !has.millrace {
		return nil, needsJobs("a worker with Types", errNotMillrace)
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

// planRules names the options that select and order the messages.
func (m *member) planRules(c *change, l layout) {
	r := &m.s.Rules
	field := func(name string) string {
		if name == messaging.KeyField {
			return cmp.Or(l.key, name)
		}
		return name
	}
	for _, t := range m.filter.Terms() {
		c.set("FILTER", t.Field, t.Pattern)
	}
	c.setIf(r.OrderBy != "", "ORDERBY", field(r.OrderBy))
	c.setIf(r.Batch != 0, "BATCH", r.Batch)
	c.setIf(r.FairBy != "", "FAIRBY", field(r.FairBy))
	c.setIf(r.KeyLimit != 0, "KEYLIMIT", r.KeyLimit)
	c.setIf(r.PriorityBy != "", "PRIORITYBY", r.PriorityBy)
	c.setIf(r.Rate != messaging.Rate{}, "RATE", r.Rate.Count, r.Rate.Per.Milliseconds())
	c.setIf(r.Rate != messaging.Rate{} && (r.RatePerShard || l.shards == 1), "PERSHARD")
	c.setIf(r.KeyRate != messaging.Rate{}, "KEYRATE", r.KeyRate.Count, r.KeyRate.Per.Milliseconds())
	c.setIf(r.Expire != 0, "EXPIRE", r.Expire.Milliseconds())
	c.setIf(r.Exclusive, "EXCLUSIVE")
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
