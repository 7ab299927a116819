package plan

import (
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/streams"
)

// limitTokens are the options that delete entries.
var limitTokens = []display.Text{"MAXLEN", "MAXBYTES", "MAXAGE"}

func isLimited(settings []display.Text) bool {
	return slices.ContainsFunc(limitTokens, func(token display.Text) bool { return has(settings, token) })
}

// changeRetention describes what a stream loses with the settings next. The effect stays empty only
// if they certainly delete nothing now.
func (c Planner) changeRetention(p *Plan, s *overview.Stream, next []display.Text) {
	excess, compacted := c.beyondLimits(p, s, withoutLooseLimits(s.Settings, next)), c.compacted(s, next)
	if lost := joinPhrases(excess, compacted); lost != "" {
		p.affect("deletes " + lost)
	}
	p.warn(lostKeys(s.Settings, next))
	exposed := s.Dependents
	for i := range s.Groups {
		if g := &s.Groups[i]; compacted == "" && s.IsHolder(g, next) {
			exposed -= g.Dependents
		}
	}
	if p.Effect != "" {
		p.warn(blocks(exposed))
	}
}

// withoutLooseLimits omits the limits that a change from the settings old to next keeps or raises:
// they delete nothing new, unless the change also releases entries that groups have held.
func withoutLooseLimits(old, next []display.Text) []display.Text {
	for _, token := range []display.Text{"ACKED", "UNIQUEBY"} {
		if has(old, token) && !has(next, token) {
			return next
		}
	}
	return merged(next, nil, func(token display.Text) bool {
		return !slices.Contains(limitTokens, token) || tightens(old, next, token)
	})
}

// compacted describes the entries that a new COMPACTBY or TOMBSTONE, or a shorter COMPACTAFTER, deletes, or returns "".
func (c Planner) compacted(s *overview.Stream, settings []display.Text) string {
	key, compacts := queueopts.Get(settings, "COMPACTBY")
	if !compacts || s.Length == 0 {
		return ""
	}
	changes := func(token display.Text) bool {
		was, _ := queueopts.Get(s.Settings, token)
		is, set := queueopts.Get(settings, token)
		return set && !slices.Equal(was, is)
	}
	var parts []string
	if changes("COMPACTBY") {
		parts = append(parts, "all but the latest entry for each value of the field "+key[0].Short())
	}
	if field, set := queueopts.Get(settings, "TOMBSTONE"); set && (changes("TOMBSTONE") || changes("COMPACTBY")) {
		parts = append(parts, "each key whose latest entry has a true value in the field "+field[0].Short()+c.sampleOf(s, field[0]))
	}
	if after := compactAfter(settings); parts == nil && after < compactAfter(s.Settings) {
		return "the replaced entries that are older than " + display.Short(after.Seconds())
	}
	return joinPhrases(parts...)
}

// tombstoneSample is the number of entries that sampleOf examines.
const tombstoneSample = 100

// sampleOf says how many of the newest entries are tombstones, or returns "" if they cannot be read.
func (c Planner) sampleOf(s *overview.Stream, field display.Text) string {
	entries, err := c.Client.NewestFields(string(s.Name), tombstoneSample)
	if err != nil || len(entries) == 0 {
		return ""
	}
	n, keys := 0, keyed.Settings{HasTombstone: true, Tombstone: string(field)}
	for _, fields := range entries {
		if keys.IsTombstone(fields, s.Level) {
			n++
		}
	}
	return " (such tombstones are " + display.Number(int64(n)) + " of the newest " + display.Count(len(entries), "entry", "entries") + ")"
}

// lostKeys describes what a change from the settings old to next makes a compacted stream lose later on. It
// returns "" unless the change adds or tightens a retention limit, or compacts a stream that has one.
func lostKeys(old, next []display.Text) string {
	if !has(next, "COMPACTBY") {
		return ""
	}
	for _, token := range limitTokens {
		if tightens(old, next, token) || (has(next, token) && !has(old, "COMPACTBY")) {
			return "lets " + string(token) + " delete latest entries too, so keys that rarely change lose their values"
		}
	}
	return ""
}

func compactAfter(settings []display.Text) time.Duration {
	ms := queueopts.Number(settings, "COMPACTAFTER", keyed.DefaultCompactAfter)
	return time.Duration(ms) * time.Millisecond
}

// beyondLimits sets p.Entries to what retention limits delete now, and returns a phrase such as "491 of 501 entries".
func (c Planner) beyondLimits(p *Plan, s *overview.Stream, settings []display.Text) string {
	deletable := maxDeletable(s, settings)
	if deletable <= 0 || !isLimited(settings) {
		return ""
	}
	n, exact, err := c.countExcess(s, settings)
	qualifier := ""
	switch n = min(n, deletable); {
	case err != nil: // the user may lack permission to count
		qualifier, n, p.Entries = "up to ", deletable, atMost(deletable)
	case n == 0 && exact:
		return ""
	case !exact:
		qualifier, p.Entries = "about ", atMost(deletable)
	case s.Holds(settings):
		qualifier, p.Entries = "up to ", atMost(n)
	default:
		p.Entries = Count{N: n}
	}
	return qualifier + display.Number(int64(n)) + " of " + display.Count(int(s.Length), "entry", "entries")
}

// maxDeletable returns an upper bound on the number of entries that no group holds.
func maxDeletable(s *overview.Stream, settings []display.Text) int {
	if has(settings, "ACKED") && s.InAll == 0 {
		return 0 // without groups, no entry is acknowledged
	}
	n := int(s.Length)
	for i := range s.Groups {
		// The lag of a group with a filter includes entries that it will skip.
		if g := &s.Groups[i]; s.IsHolder(g, settings) && !has(g.Settings, "FILTER") {
			n = min(n, int(s.Length)-int(g.Lag))
		}
	}
	return n
}

// countExcess counts the entries beyond the limits. For MAXBYTES, it assumes entries of equal size.
func (c Planner) countExcess(s *overview.Stream, settings []display.Text) (n int, exact bool, err error) {
	exact = true
	if has(settings, "MAXLEN") {
		n = beyondMaxLen(s, int(queueopts.Number(settings, "MAXLEN", 0)))
	}
	oldest := time.Now().UnixMilli() - queueopts.Number(settings, "MAXAGE", 0)
	if has(settings, "MAXAGE") && oldest > s.First {
		last, _ := streams.ID{Ms: uint64(oldest)}.Prev()
		expired, err := c.count(string(s.Name), streams.ID{}, last)
		if err != nil {
			return 0, false, err
		}
		exact = s.Topic == nil || n == 0 // the two limits may affect different shards
		n = max(n, expired)
	}
	if !has(settings, "MAXBYTES") {
		return n, exact, nil
	}
	limit := queueopts.Number(settings, "MAXBYTES", 0)
	info, err := c.Client.Info(string(s.Name))
	if err != nil || info.Bytes <= limit {
		return n, exact, err
	}
	fitting := float64(s.Length) * float64(limit) / float64(info.Bytes)
	return max(n, beyondMaxLen(s, int(fitting))), false, nil
}
