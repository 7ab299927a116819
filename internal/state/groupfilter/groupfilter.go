package groupfilter

import (
	"cmp"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// Terms returns the FILTER options among settings, which are as in XQ.SET.
func Terms[S ~string](settings []S) (terms []filter.Term) {
	for _, option := range queueopts.Split(settings) {
		if option[0] == "FILTER" {
			terms = append(terms, filter.Term{Field: string(option[1]), Pattern: string(option[2])})
		}
	}
	return terms
}

// Equal reports whether a group's filter has the terms of f, in any order. f may be nil.
func Equal(g xqreply.Group, f *filter.Filter) bool {
	return slices.Equal(sortedSet(Terms(g.Settings)), sortedSet(f.Terms()))
}

func sortedSet(terms []filter.Term) []filter.Term {
	return slices.Compact(slices.SortedFunc(slices.Values(terms), func(a, b filter.Term) int {
		return cmp.Or(cmp.Compare(a.Field, b.Field), cmp.Compare(a.Pattern, b.Pattern))
	}))
}

// Conflicts reports whether setting f would change the filter of a group that is in use: one that
// has consumers, or has delivered anything.
func Conflicts(g xqreply.Group, f *filter.Filter) bool {
	inUse := g.Consumers > 0 || g.Deliveries > 0 || g.Pending > 0
	return inUse && !Equal(g, f)
}

// Describe returns a group's filter as in XQ.SET, or "no filter".
func Describe(g xqreply.Group) string {
	var words []string
	for _, t := range Terms(g.Settings) {
		words = append(words, "FILTER", t.Field, t.Pattern)
	}
	return cmp.Or(strings.Join(words, " "), "no filter")
}
