package commands

import (
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/filter"
)

// Limits for the delivery rules in XQ.SET.
const (
	maxBatch = 10_000
	maxRate  = 1_000_000_000
)

var filterArgument = Argument{Name: "filter", Type: "block", Token: "FILTER", Optional: true, Multiple: true, MultipleToken: true, Args: []Argument{
	{Name: "field", Type: "string"}, {Name: "pattern", Type: "string"},
}}

var rateArguments = []Argument{{Name: "count", Type: "integer"}, {Name: "milliseconds", Type: "integer"}}

// ruleArguments are the options of XQ.SET that need feature.Rules.
var ruleArguments = []Argument{
	filterArgument,
	{Name: "batch", Type: "integer", Token: "BATCH", Optional: true},
	{Name: "fairby", Type: "string", Token: "FAIRBY", Optional: true},
	{Name: "keylimit", Type: "integer", Token: "KEYLIMIT", Optional: true},
	{Name: "priorityby", Type: "string", Token: "PRIORITYBY", Optional: true},
	{Name: "rate", Type: "block", Token: "RATE", Optional: true, Args: rateArguments},
	{Name: "keyrate", Type: "block", Token: "KEYRATE", Optional: true, Args: rateArguments},
	{Name: "expire", Type: "integer", Token: "EXPIRE", Optional: true},
	{Name: "exclusive", Type: "pure-token", Token: "EXCLUSIVE", Optional: true},
	perShardArgument,
}

// setsRules reports whether an XQ.SET has an option that needs feature.Rules.
func setsRules(args [][]byte) bool {
	if !setsGroup(args) || len(args) < 4 {
		options, _ := splitOptions(args[2:], retentionArguments)
		return slices.ContainsFunc(options, isPerShard)
	}
	options, _ := splitOptions(args[4:], groupArguments)
	return slices.ContainsFunc(options, func(option [][]byte) bool { return findOption(ruleArguments, option[0]) != nil })
}

// parseRule parses the current option if it is a delivery rule.
func parseRule(r *optionReader, p *groups.Policy) bool {
	switch {
	case r.isFilter(), r.is("pershard"):
	case r.is("batch"):
		p.Batch = r.number(1, maxBatch)
	case r.is("fairby"):
		p.Fair, p.FairBy = true, string(r.text())
	case r.is("keylimit"):
		p.KeyLimit = r.number(1, maxInFlight)
	case r.is("priorityby"):
		p.Prioritized, p.PriorityBy = true, string(r.text())
	case r.is("rate"):
		p.Rate = parseRate(r)
	case r.is("keyrate"):
		p.KeyRate = parseRate(r)
	case r.is("expire"):
		p.Expire = r.number(1, maxNumber)
	case r.is("exclusive"):
		p.Exclusive = true
	default:
		return false
	}
	return true
}

func parseRate(r *optionReader) groups.Rate {
	return groups.Rate{Count: r.labeledNumber("the count of ", 1, maxRate), Window: r.labeledNumber("the window (ms) of ", 1, maxWait)}
}

// checkRules returns an error if a field is too long, or if two options do not fit together.
func checkRules(p *groups.Policy) error {
	if max(len(p.FairBy), len(p.PriorityBy)) > filter.MaxText {
		return fmt.Errorf("ERR the field of FAIRBY or PRIORITYBY can have at most %d bytes", filter.MaxText)
	}
	for _, rule := range []struct {
		violated bool
		text     string
	}{
		{p.Ordered && p.Fair, "ORDERBY cannot be combined with FAIRBY"},
		{p.Ordered && p.Prioritized, "ORDERBY cannot be combined with PRIORITYBY"},
		{p.Fair && p.Prioritized, "FAIRBY cannot be combined with PRIORITYBY"},
		{p.Exclusive && p.Fair, "EXCLUSIVE cannot be combined with FAIRBY"},
		{p.Exclusive && p.Prioritized, "EXCLUSIVE cannot be combined with PRIORITYBY"},
		{p.Batch > 0 && !p.Ordered, "BATCH needs ORDERBY"},
		{p.KeyLimit > 0 && !p.Fair, "KEYLIMIT needs FAIRBY"},
		{p.KeyRate.Count > 0 && !p.Ordered && !p.Fair, "KEYRATE needs ORDERBY or FAIRBY"},
		{p.Expire > 0 && p.Deliveries == 0, "EXPIRE needs DEADLETTER"},
		{p.Fair && !p.Queue(), "FAIRBY needs ACKWAIT"},
		{p.Prioritized && !p.Queue(), "PRIORITYBY needs ACKWAIT"},
		{p.Rate.Count > 0 && !p.Queue(), "RATE needs ACKWAIT"},
		{p.Exclusive && !p.Queue(), "EXCLUSIVE needs ACKWAIT"},
	} {
		if rule.violated {
			return fmt.Errorf("ERR %s", rule.text)
		}
	}
	return nil
}

// ruleArgs returns the options of XQ.SET that set the delivery rules of a policy.
func ruleArgs(p *groups.Policy) (args []string) {
	option := optionWriter(&args)
	f, _ := filter.Decode(p.Filter)
	for _, t := range f.Terms() {
		option(true, "FILTER", t.Field, t.Pattern)
	}
	option(p.Batch > 0, "BATCH", p.Batch)
	option(p.Fair, "FAIRBY", p.FairBy)
	option(p.KeyLimit > 0, "KEYLIMIT", p.KeyLimit)
	option(p.Prioritized, "PRIORITYBY", p.PriorityBy)
	option(p.Rate.Count > 0, "RATE", p.Rate.Count, p.Rate.Window)
	option(p.KeyRate.Count > 0, "KEYRATE", p.KeyRate.Count, p.KeyRate.Window)
	option(p.Expire > 0, "EXPIRE", p.Expire)
	option(p.Exclusive, "EXCLUSIVE")
	return args
}
