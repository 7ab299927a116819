package plan

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/streams"
)

// Settings plans an XQ.SET or XQ.ALTER for a stream or a group. Its options must be in upper case.
func (c Planner) Settings(command []string) (Plan, error) {
	if len(command) < 2 || (command[0] != "XQ.SET" && command[0] != "XQ.ALTER") {
		return Plan{}, errors.New("expected an XQ.SET or XQ.ALTER command")
	}
	p, stream, words := c.sending(command), command[1], display.Texts(command[2:])
	apply := altered
	if command[0] == "XQ.SET" {
		apply = replaced
	}
	if len(words) > 1 && words[0] == "GROUP" {
		g, err := c.DescribeQueue(stream, string(words[1]))
		if err == nil {
			err = c.changeGroup(&p, stream, g, apply(g.Settings, words[2:]))
		}
		return p, err
	}
	s, err := c.Describe(stream)
	if err == nil {
		c.changeRetention(&p, s, apply(s.Settings, words))
	}
	return p, err
}

// CheckBackoff rejects a first retry delay above the longest, in ms. The server accepts that, and then
// always waits for the longest.
func CheckBackoff(first, longest int64) error {
	if first <= longest {
		return nil
	}
	return errors.New("the first backoff exceeds the longest: lower the first, or raise the longest")
}

// NewStream returns the warnings about the settings of a stream that does not exist yet.
func (c Planner) NewStream(settings []display.Text) Plan {
	p := c.sending()
	p.warn(lostKeys(nil, settings))
	return p
}

// altered returns the settings after an XQ.ALTER with some options.
func altered(old, words []display.Text) []display.Text {
	var set, unset []display.Text
	for _, option := range queueopts.Split(words) {
		if option[0] == "UNSET" {
			unset = words[len(set)+1:]
			break
		}
		set = append(set, option...)
	}
	return merged(old, set, func(token display.Text) bool { return !slices.Contains(unset, token) })
}

// replaced returns the settings after an XQ.SET, which keeps a few options that it omits.
func replaced(old, set []display.Text) []display.Text {
	return merged(old, set, func(token display.Text) bool {
		o := queueopts.Describe(token)
		return (o.Sticky || (o.Safeguard && len(set) > 0)) && (!o.Queue || has(set, "ACKWAIT"))
	})
}

func merged(old, set []display.Text, stays func(token display.Text) bool) (next []display.Text) {
	for _, option := range queueopts.Split(old) {
		if !has(set, option[0]) && stays(option[0]) {
			next = append(next, option...)
		}
	}
	return append(next, set...)
}

func has(settings []display.Text, token display.Text) bool {
	_, ok := queueopts.Get(settings, token)
	return ok
}

// tightens reports whether a change adds or lowers a limit.
func tightens(old, next []display.Text, token display.Text) bool {
	return has(next, token) && (!has(old, token) || queueopts.Number(next, token, 0) < queueopts.Number(old, token, 0))
}

func shortMillis(settings []display.Text, token display.Text) string {
	return display.Short(float64(queueopts.Number(settings, token, 0)) / 1000)
}

// changeGroup describes what a group loses with the settings next.
func (c Planner) changeGroup(p *Plan, stream string, g *overview.Group, next []display.Text) error {
	filters := has(next, "FILTER") && !slices.Equal(termsOf(g.Settings), termsOf(next))
	expires, idles := tightens(g.Settings, next, "EXPIRE"), tightens(g.Settings, next, "GROUPIDLE")
	becomesPlain := g.IsQueue() && !has(next, "ACKWAIT")
	p.warn(lostHistory(g.Settings, next))
	if !filters && !expires && !idles && !becomesPlain {
		return nil
	}
	s, err := c.describeOrEmpty(stream)
	if err != nil {
		return err
	}
	if filters {
		if err := c.changeFilter(p, s, g, next); err != nil {
			return err
		}
	}
	if expires {
		changeExpiry(p, g, next)
	}
	if idles {
		p.risk(g, "deletes the group once it has been idle for "+shortMillis(next, "GROUPIDLE")+" (it now has "+
			display.Count(g.Pending, "pending entry", "pending entries")+" and "+display.Number(g.Lag)+" undelivered)")
	}
	losesHold := s.IsHolder(g, s.Settings) && !s.IsHolder(new(overview.Group), s.Settings)
	if becomesPlain && losesHold && isLimited(s.Settings) && unfinished(g) > 0 {
		p.risk(g, "lets retention delete "+atMost(unfinished(g)).Of("unfinished job", "unfinished jobs"))
	}
	if full := s.Group(string(g.Name)); full != nil && (filters || p.Effect != "") {
		p.warn(blocks(full.Dependents))
	}
	return nil
}

// risk adds a consequence for all unfinished entries of a group. It is only a warning while there are none.
func (p *Plan) risk(g *overview.Group, phrase string) {
	if unfinished(g) == 0 {
		p.warn(phrase)
		return
	}
	p.Entries = atMost(unfinished(g))
	p.affect(phrase)
}

func changeExpiry(p *Plan, g *overview.Group, next []display.Text) {
	jobs := "later jobs"
	if n := unfinished(g); n > 0 {
		jobs = atMost(n).Of("unfinished job", "unfinished jobs") + ", and later ones,"
	}
	p.risk(g, "dead-letters "+jobs+" instead of delivering them once they are "+shortMillis(next, "EXPIRE")+" old")
}

// changeFilter describes the entries that a new filter skips. Pending entries stay pending.
func (c Planner) changeFilter(p *Plan, s *overview.Stream, g *overview.Group, next []display.Text) error {
	misses, err := c.countMisses(string(s.Name), g, termsOf(next))
	if err != nil {
		return err
	}
	loss := "skips all later entries that do not match " + describeFilter(next)
	if misses > 0 {
		p.Entries = atMost(misses)
		loss = "can skip " + p.Entries.String() + " of the " + display.Number(g.Lag) + " undelivered, and all later ones that do not match " + describeFilter(next)
	}
	switch {
	case isLimited(s.Settings): // even on an empty queue, because no replay brings the entries back
		p.affect(loss + ", and lets retention delete them unprocessed")
	case misses > 0:
		p.affect(loss)
	default:
		p.warn(loss)
	}
	return nil
}

// maxSearches limits how often countMisses calls XQ.RANGE.
const maxSearches = 40

// countMisses returns an upper bound on the undelivered entries that fail a filter.
func (c Planner) countMisses(stream string, g *overview.Group, terms []filter.Term) (int, error) {
	if g.Lag == 0 {
		return 0, nil
	}
	after, positionErr := c.LastDelivered(stream, string(g.Name))
	last, lastErr := c.lastBefore(stream, streams.MaxID)
	options := []any{"COUNT", page}
	for _, term := range terms {
		options = append(options, "FILTER", term.Field, term.Pattern)
	}
	matches, err := 0, cmp.Or(positionErr, lastErr)
	for from, i := "("+after.String(), 0; from != "" && i < maxSearches && err == nil; i++ {
		var found []any
		found, from, err = c.Client.Range(append([]any{stream, from, last.String()}, options...)...)
		matches += len(found)
	}
	total := 0
	if err == nil {
		total, err = c.count(stream, after, last)
	}
	if redisconn.IsReply(err) { // the user may lack a permission, or the node rejects the filter later
		return int(g.Lag), nil
	}
	return max(min(total-matches, int(g.Lag)), 0), err
}

// termsOf returns the terms of a group's filter in a fixed order.
func termsOf(settings []display.Text) (terms []filter.Term) {
	for _, option := range queueopts.Split(settings) {
		if option[0] == "FILTER" && len(option) == 3 {
			terms = append(terms, filter.Term{Field: string(option[1]), Pattern: string(option[2])})
		}
	}
	slices.SortFunc(terms, func(a, b filter.Term) int {
		return cmp.Or(cmp.Compare(a.Field, b.Field), cmp.Compare(a.Pattern, b.Pattern))
	})
	return slices.Compact(terms)
}

func describeFilter(settings []display.Text) string {
	var terms []string
	for _, term := range termsOf(settings) {
		terms = append(terms, display.Text(term.Field).Short()+"="+display.Text(term.Pattern).Short())
	}
	text := "the filter " + strings.Join(terms, " ")
	if slices.ContainsFunc(termsOf(settings), filter.Term.HasStarInWord) {
		text += " (" + filter.StarAdvice + ")"
	}
	return text
}

const deletesHistory = "deletes the states and results of all finished jobs"

// lostHistory describes the records that a change of a group's settings deletes, or returns "".
func lostHistory(old, next []display.Text) string {
	size := func(settings []display.Text) int64 {
		return queueopts.Number(settings, "HISTORYBYTES", groups.DefaultHistoryBytes)
	}
	switch {
	case !has(old, "HISTORY"):
		return ""
	case !has(next, "ACKWAIT"), queueopts.Number(next, "HISTORY", 0) == 0:
		return deletesHistory
	case tightens(old, next, "HISTORY"), size(next) < size(old):
		return "deletes the states and results of finished jobs beyond the new limit"
	}
	return ""
}
