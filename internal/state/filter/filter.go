package filter

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/millrace-io/millrace/internal/state/decode"
)

const (
	// MaxTerms is the maximum number of terms in a filter.
	MaxTerms = 64
	// MaxText is the maximum length of a field name or a pattern, in bytes.
	MaxText = 1024
)

// Term is one FILTER option.
type Term struct{ Field, Pattern string }

// Filter is a compiled list of terms. A nil Filter matches every entry.
type Filter struct {
	terms  []Term
	fields []field
}

// field holds the alternative patterns for one field.
type field struct {
	name     string
	patterns []pattern
}

// New compiles a filter. It returns nil if there are no terms.
func New(terms []Term) (*Filter, error) {
	switch {
	case len(terms) == 0:
		return nil, nil
	case len(terms) > MaxTerms:
		return nil, fmt.Errorf("too many FILTER options: at most %d are allowed, not %d", MaxTerms, len(terms))
	}
	f := &Filter{terms: terms}
	for _, t := range terms {
		if n := max(len(t.Field), len(t.Pattern)); n > MaxText {
			return nil, fmt.Errorf("the field and the pattern of FILTER can have at most %d bytes each, not %d", MaxText, n)
		}
		p, err := parsePattern(t.Pattern)
		if err != nil {
			return nil, fmt.Errorf("the FILTER pattern %.100q %w", t.Pattern, err)
		}
		i := slices.IndexFunc(f.fields, func(known field) bool { return known.name == t.Field })
		if i < 0 {
			i = len(f.fields)
			f.fields = append(f.fields, field{name: t.Field})
		}
		f.fields[i].patterns = append(f.fields[i].patterns, p)
	}
	return f, nil
}

// ByField is like New for the patterns of each field.
func ByField(patterns map[string][]string) (*Filter, error) {
	var terms []Term
	for _, field := range slices.Sorted(maps.Keys(patterns)) {
		if len(patterns[field]) == 0 {
			return nil, fmt.Errorf("the filter has no pattern for the field %q", field)
		}
		for _, pattern := range patterns[field] {
			terms = append(terms, Term{field, pattern})
		}
	}
	return New(terms)
}

// Terms returns the terms in their original order. The caller must not modify them.
func (f *Filter) Terms() []Term {
	if f == nil {
		return nil
	}
	return f.terms
}

// Matches reports whether an entry passes the filter. The entry is a list of alternating names and values.
func (f *Filter) Matches(entry [][]byte) bool {
	ok, _ := f.Examine(entry)
	return ok
}

// Examine is like Matches. It also returns an upper bound for the number of bytes that it compared.
func (f *Filter) Examine(entry [][]byte) (matches bool, compared int) {
	if f == nil {
		return true, 0
	}
	for i := range f.fields {
		field := &f.fields[i]
		value, ok := Value(entry, field.name)
		compared += len(entry) + len(field.patterns)*(len(value)+1)
		if !ok || !field.matches(value) {
			return false, compared
		}
	}
	return true, compared
}

func (f *field) matches(value []byte) bool {
	for i := range f.patterns {
		if f.patterns[i].matches(value) {
			return true
		}
	}
	return false
}

// Value returns the first value of a field in an entry.
func Value(entry [][]byte, name string) ([]byte, bool) {
	for i := 0; i+1 < len(entry); i += 2 {
		if string(entry[i]) == name {
			return entry[i+1], true
		}
	}
	return nil, false
}

// Encode returns the field and the pattern of each term, each prefixed with its length (uvarint). Snapshots contain this encoding.
func (f *Filter) Encode() string {
	var b []byte
	for _, t := range f.Terms() {
		b = append(binary.AppendUvarint(b, uint64(len(t.Field))), t.Field...)
		b = append(binary.AppendUvarint(b, uint64(len(t.Pattern))), t.Pattern...)
	}
	return string(b)
}

// Decode is the inverse of Encode.
func Decode(encoded string) (*Filter, error) {
	var terms []Term
	for d := (decode.Reader{Rest: []byte(encoded)}); len(d.Rest) > 0; {
		terms = append(terms, Term{string(d.Bytes()), string(d.Bytes())})
		if d.Failed || len(terms) > MaxTerms {
			return nil, errors.New("malformed filter")
		}
	}
	return New(terms)
}

// Literals returns the only values of a field that can pass the filter, or nil if there is no such list.
func (f *Filter) Literals(field string) (values []string) {
	for _, t := range f.Terms() {
		if t.Field != field {
			continue
		}
		p, _ := parsePattern(t.Pattern) // New has validated it
		if p.open || len(p.literals) > 1 {
			return nil
		}
		values = append(values, p.literals[0])
	}
	return values
}
