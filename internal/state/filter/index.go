package filter

import (
	"slices"
	"strings"
)

// Index finds the filters that match an entry without trying all of them. It looks them up by the literal words with which the
// patterns of their first field begin. The zero value is an empty index.
type Index struct {
	unfiltered []string
	fields     []fieldIndex
}

type fieldIndex struct {
	name     string
	byPrefix map[string][]named
	longest  int // the length of the longest prefix
}

type named struct {
	name   string
	filter *Filter
}

// Add adds a filter, which may be nil.
func (x *Index) Add(name string, f *Filter) {
	if f == nil {
		x.unfiltered = append(x.unfiltered, name)
		return
	}
	first := &f.fields[0]
	i := slices.IndexFunc(x.fields, func(known fieldIndex) bool { return known.name == first.name })
	if i < 0 {
		i = len(x.fields)
		x.fields = append(x.fields, fieldIndex{name: first.name, byPrefix: map[string][]named{}})
	}
	in := &x.fields[i]
	for _, prefix := range first.prefixes() {
		in.byPrefix[prefix] = append(in.byPrefix[prefix], named{name, f})
		in.longest = max(in.longest, len(prefix))
	}
}

// prefixes returns the leading literals of the patterns. It omits those that extend another one by whole words, so that a lookup finds
// the filter only once.
func (f *field) prefixes() (kept []string) {
	var all []string
	for _, p := range f.patterns {
		all = append(all, p.literals[0])
	}
	slices.Sort(all)
	for _, prefix := range slices.Compact(all) {
		covers := func(short string) bool {
			return short == "" || strings.HasSuffix(short, ".") && strings.HasPrefix(prefix, short)
		}
		if !slices.ContainsFunc(kept, covers) {
			kept = append(kept, prefix)
		}
	}
	return kept
}

// EachMatch calls fn once with the name of each filter that matches the entry. It returns its work in the unit of Filter.Examine.
func (x *Index) EachMatch(entry [][]byte, fn func(name string)) (compared int) {
	const perCall = 16
	compared = perCall*len(x.unfiltered) + len(entry)*len(x.fields)
	for _, name := range x.unfiltered {
		fn(name)
	}
	for i := range x.fields {
		in := &x.fields[i]
		value, more := Value(entry, in.name)
		for n := 0; more && n <= in.longest; n = min(n+wordLen(value[n:])+1, len(value)) {
			for _, candidate := range in.byPrefix[string(value[:n])] {
				matches, work := candidate.filter.Examine(entry)
				compared += perCall + work
				if matches {
					fn(candidate.name)
				}
			}
			more = n < len(value)
		}
	}
	return compared
}
