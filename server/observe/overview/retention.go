package overview

import (
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

// Measure queries what a Stream does not hold.
type Measure struct {
	CountBefore func(time.Time) (entries int, err error)
	Bytes       func() (int64, error)
	// Newest returns the alternating names and values of each of the newest n entries.
	Newest func(n int) ([][][]byte, error)
}

// Excess describes the entries that retention settings would delete now, such as "491 of 501 entries".
// It returns "" only if there are certainly none.
func (s *Stream) Excess(settings []display.Text, m Measure) string {
	parts := []string{s.beyondLimits(settings, m), s.compacted(settings, m)}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ", and ")
}

// compacted describes the entries that a new COMPACTBY or TOMBSTONE, or a shorter COMPACTAFTER, deletes, or returns "".
func (s *Stream) compacted(settings []display.Text, m Measure) string {
	changes := func(token display.Text) bool {
		was, _ := queueopts.Get(s.Settings, token)
		is, set := queueopts.Get(settings, token)
		return set && !slices.Equal(was, is) && s.Length > 0
	}
	var parts []string
	key, _ := queueopts.Get(settings, "COMPACTBY")
	if changes("COMPACTBY") {
		parts = append(parts, "all but the latest entry for each value of the field "+key[0].Short())
	}
	if field, set := queueopts.Get(settings, "TOMBSTONE"); set && (changes("TOMBSTONE") || changes("COMPACTBY")) {
		parts = append(parts, "each key whose latest entry has a true value in the field "+field[0].Short()+s.sampleOf(field[0], m))
	}
	if parts != nil {
		return strings.Join(parts, ", and ")
	}
	_, compacts := queueopts.Get(settings, "COMPACTBY")
	if after := compactAfter(settings); compacts && after < compactAfter(s.Settings) && s.Length > 0 {
		return "the replaced entries that are older than " + display.Short(after.Seconds())
	}
	return ""
}

// tombstoneSample is the number of entries that sampleOf examines.
const tombstoneSample = 100

// sampleOf says how many of the newest entries are tombstones, or returns "" if they cannot be read.
func (s *Stream) sampleOf(field display.Text, m Measure) string {
	entries, err := m.Newest(tombstoneSample)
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

// limitTokens are the options that delete entries.
var limitTokens = []display.Text{"MAXLEN", "MAXBYTES", "MAXAGE"}

// LostKeys describes what a change from the settings old to next makes a compacted stream lose later on. It
// returns "" unless the change adds or tightens a retention limit, or compacts a stream that has one.
func LostKeys(old, next []display.Text) string {
	_, compacted := queueopts.Get(old, "COMPACTBY")
	if _, compacts := queueopts.Get(next, "COMPACTBY"); !compacts {
		return ""
	}
	for _, token := range limitTokens {
		was, had := limitOf(old, token)
		is, has := limitOf(next, token)
		if has && (!compacted || !had || is < was) {
			return "lets " + string(token) + " delete latest entries too, so keys that rarely change lose their values"
		}
	}
	return ""
}

func compactAfter(settings []display.Text) time.Duration {
	ms := queueopts.Number(settings, "COMPACTAFTER", keyed.DefaultCompactAfter)
	return time.Duration(ms) * time.Millisecond
}

func (s *Stream) beyondLimits(settings []display.Text, m Measure) string {
	deletable := s.maxDeletable(settings)
	if deletable <= 0 {
		return ""
	}
	n, exact, err := s.countExcess(settings, m)
	qualifier := ""
	switch {
	case err != nil: // the user may lack permission to count
		qualifier, n = "up to ", deletable
	case n == 0 && exact:
		return ""
	case !exact:
		qualifier = "about "
	case s.Holds(settings):
		qualifier = "up to "
	}
	return qualifier + display.Number(int64(min(n, deletable))) + " of " + display.Count(int(s.Length), "entry", "entries")
}

// Holds reports whether retention with some settings keeps the unfinished entries of any group.
func (s *Stream) Holds(settings []display.Text) bool {
	_, acked := queueopts.Get(settings, "ACKED")
	return acked || slices.ContainsFunc(s.Groups, func(g Group) bool { return s.isHolder(&g, settings) })
}

// isHolder follows commands.HoldersOf.
func (s *Stream) isHolder(g *Group, settings []display.Text) bool {
	_, acked := queueopts.Get(settings, "ACKED")
	_, unique := queueopts.Get(settings, "UNIQUEBY")
	return acked || (s.Level >= feature.HeldJobs && (unique || g.IsQueue()))
}

// LostJobs describes the jobs that retention may delete once a work queue is a plain group, or returns "".
func (s *Stream) LostJobs(g *Group) string {
	limited := slices.ContainsFunc(limitTokens, func(token display.Text) bool {
		_, has := limitOf(s.Settings, token)
		return has
	})
	jobs := int(g.Lag) + g.Pending
	if !limited || jobs == 0 || !s.isHolder(g, s.Settings) || s.isHolder(new(Group), s.Settings) {
		return ""
	}
	return "up to " + display.Count(jobs, "unfinished job", "unfinished jobs")
}

// maxDeletable returns an upper bound on the number of entries that no group holds.
func (s *Stream) maxDeletable(settings []display.Text) int {
	if _, acked := queueopts.Get(settings, "ACKED"); acked && s.InAll == 0 {
		return 0 // without groups, no entry is acknowledged
	}
	n := int(s.Length)
	for i := range s.Groups {
		if g := &s.Groups[i]; s.isHolder(g, settings) {
			n = min(n, int(s.Length)-int(g.Lag))
		}
	}
	return n
}

// countExcess counts the entries beyond the limits. For MAXBYTES, it assumes entries of equal size.
func (s *Stream) countExcess(settings []display.Text, m Measure) (n int, exact bool, err error) {
	exact = true
	if length, ok := limitOf(settings, "MAXLEN"); ok {
		n = s.BeyondMaxLen(int(length))
	}
	age, ok := limitOf(settings, "MAXAGE")
	if oldest := time.Now().UnixMilli() - age; ok && oldest > s.First {
		expired, err := m.CountBefore(time.UnixMilli(oldest))
		if err != nil {
			return 0, false, err
		}
		exact = s.Topic == nil || n == 0 // the two limits may affect different shards
		n = max(n, expired)
	}
	limit, ok := limitOf(settings, "MAXBYTES")
	if !ok {
		return n, exact, nil
	}
	size, err := m.Bytes()
	if err != nil || size <= limit {
		return n, exact, err
	}
	fitting := float64(s.Length) * float64(limit) / float64(size)
	return max(n, s.BeyondMaxLen(int(fitting))), false, nil
}

// BeyondMaxLen returns the number of entries that XTRIM MAXLEN would delete.
func (s *Stream) BeyondMaxLen(keep int) (n int) {
	if s.Topic == nil {
		return max(int(s.Length)-keep, 0)
	}
	for _, shard := range s.Topic.Shards {
		n += max(int(shard.Length)-keep, 0)
	}
	return n
}
