package filter_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/internal/state/filter"
)

func TestInvalidFilters(t *testing.T) {
	for want, terms := range map[string][]filter.Term{
		"has > before its last word": {{"f", "a.>.b"}},
		"ends with a backslash":      {{"f", `a\`}},
		"at most 64 are":             make([]filter.Term, 65),
		"at most 1024 bytes":         {{"f", strings.Repeat("x", 1025)}},
	} {
		if _, err := filter.New(terms); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestStarInWord(t *testing.T) {
	for pattern, want := range map[string]bool{"a*": true, "a.*b": true, `\\*`: true, "*": false, "a.*.>": false, `a\*`: false} {
		if got := (filter.Term{Pattern: pattern}).HasStarInWord(); got != want {
			t.Errorf("%s: got %v", pattern, got)
		}
	}
}

// expressions translates the words of the generated patterns.
var expressions = map[string]string{"a": "a", "ab": "ab", "": "", "*": `[^.]*`, `\*`: `\*`, "a*": `a\*`, `\>`: ">", ">": ".*"}

func naiveMatch(terms []filter.Term, entry [][]byte) bool {
	matched := map[string]bool{}
	for _, term := range terms {
		words := strings.Split(term.Pattern, ".")
		for i, w := range words {
			words[i] = expressions[w]
		}
		at := slices.IndexFunc(entry, func(b []byte) bool { return string(b) == term.Field })
		if at >= 0 && regexp.MustCompile("^"+strings.Join(words, `\.`)+"$").Match(entry[at+1]) {
			matched[term.Field] = true
		}
	}
	return !slices.ContainsFunc(terms, func(term filter.Term) bool { return !matched[term.Field] })
}

func TestFiltersAndIndexAgreeWithRegularExpressions(t *testing.T) {
	fields := rapid.SampledFrom([]string{"f", "f", "g"})
	dotted := func(words ...string) *rapid.Generator[string] {
		return rapid.Map(rapid.SliceOfN(rapid.SampledFrom(words), 1, 3), func(w []string) string { return strings.Join(w, ".") })
	}
	term := rapid.Custom(func(t *rapid.T) filter.Term {
		pattern := dotted("a", "*", "ab", "", `\*`, "a*", `\>`).Draw(t, "pattern")
		return filter.Term{Field: fields.Draw(t, "field"), Pattern: rapid.SampledFrom([]string{pattern, pattern + ".>", ">"}).Draw(t, "end")}
	})
	rapid.Check(t, func(t *rapid.T) {
		var entry [][]byte
		for range 3 {
			entry = append(entry, []byte(fields.Draw(t, "field")), []byte(dotted("a", "ab", "", "*", "a*", ">").Draw(t, "value")))
		}
		var index filter.Index
		var got, want []string
		for i := range 10 {
			terms := rapid.SliceOfN(term, 0, 4).Draw(t, "terms")
			f, err := filter.New(terms)
			if err == nil {
				f, err = filter.Decode(f.Encode())
			}
			if err != nil || f.Matches(entry) != naiveMatch(terms, entry) {
				t.Fatalf("%q on %q: %t, %v", terms, entry, f.Matches(entry), err)
			}
			index.Add(fmt.Sprint(i), f)
			if f.Matches(entry) {
				want = append(want, fmt.Sprint(i))
			}
		}
		index.EachMatch(entry, func(name string) { got = append(got, name) })
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Fatalf("the index found %q, want %q", got, want)
		}
	})
}
