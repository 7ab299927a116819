package commands

import (
	"fmt"
	"math"
	"strings"

	"github.com/millrace-io/millrace/internal/state/filter"
)

// optionReader parses options and their values. Each option may appear at most once. As in Redis, a syntax error (an unknown option or
// a missing value) takes precedence over an invalid number.
type optionReader struct {
	args     [][]byte
	at       int           // index of the next argument
	name     []byte        // the current option
	given    [][]byte      // the options seen so far
	terms    []filter.Term // the FILTER options seen so far
	invalid  bool          // an option is unknown, lacks its value or is repeated
	rangeErr error         // error for the first value that is not a number in range, or nil
}

// next advances to the next option. It returns false at the end, or if the options are invalid.
func (r *optionReader) next() bool {
	if r.invalid || r.at >= len(r.args) {
		return false
	}
	r.name = r.args[r.at]
	r.at++
	return true
}

// is reports whether the current option has the given name, which must be lower case.
func (r *optionReader) is(name string) bool {
	if !EqualFold(r.name, name) {
		return false
	}
	for _, before := range r.given {
		r.invalid = r.invalid || EqualFold(before, name)
	}
	r.given = append(r.given, r.name)
	return true
}

// isFilter reports whether the current option is FILTER, which may be repeated, and consumes its values.
func (r *optionReader) isFilter() bool {
	if !EqualFold(r.name, "filter") {
		return false
	}
	r.terms = append(r.terms, filter.Term{Field: string(r.text()), Pattern: string(r.text())})
	return true
}

// filter compiles the FILTER options.
func (r *optionReader) filter() (*filter.Filter, error) {
	f, err := filter.New(r.terms)
	if err != nil {
		return nil, fmt.Errorf("ERR %w", err)
	}
	return f, nil
}

// text returns the next value.
func (r *optionReader) text() []byte {
	if r.at >= len(r.args) {
		r.invalid = true
		return nil
	}
	r.at++
	return r.args[r.at-1]
}

// number returns the next value, a number from low to high.
func (r *optionReader) number(low, high int64) int64 { return r.labeledNumber("", low, high) }

// labeledNumber is like number for an option with several values. In a range error, label precedes the option's name.
func (r *optionReader) labeledNumber(label string, low, high int64) int64 {
	b := r.text()
	n, ok := ParseInt(b)
	if b != nil && (!ok || n < low || n > high) && r.rangeErr == nil {
		r.rangeErr = OutOfRange(label+strings.ToUpper(string(r.name)), b, low, high)
	}
	return n
}

func (r *optionReader) err() error {
	if r.invalid {
		return ErrSyntax
	}
	return r.rangeErr
}

// OutOfRange returns the error for an option or argument whose value is not a number from low to high.
func OutOfRange(option string, value []byte, low, high int64) error {
	limits := fmt.Sprintf("from %d to %d", low, high)
	if high >= math.MaxInt64/4 { // effectively unlimited
		limits = fmt.Sprintf("%d or more", low)
	}
	return Instead(fmt.Errorf("%w: %s is %s", ErrNotInteger, option, limits), value)
}

// Instead appends the rejected value to an error that describes the valid values.
func Instead(err error, value []byte) error {
	return fmt.Errorf("%w, not '%s'", err, cString(value, maxQuoted))
}

// maxNumber is the upper bound of an option that has no other limit.
const maxNumber = math.MaxInt64

// optionWriter returns a function that appends an option and its values to args, if given is true.
func optionWriter(args *[]string) func(given bool, name string, values ...any) {
	return func(given bool, name string, values ...any) {
		if !given {
			return
		}
		*args = append(*args, name)
		for _, v := range values {
			*args = append(*args, fmt.Sprint(v))
		}
	}
}

// findOption returns the known option with that name, or nil.
func findOption(known []Argument, name []byte) *Argument {
	for i := range known {
		if len(name) == len(known[i].Token) && strings.EqualFold(string(name), known[i].Token) {
			return &known[i]
		}
	}
	return nil
}

// splitOptions returns each of the leading known options with its values, and the remaining arguments.
func splitOptions(args [][]byte, known []Argument) (options [][][]byte, rest [][]byte) {
	for len(args) > 0 {
		option, n := findOption(known, args[0]), 1
		if option != nil && option.Type != "pure-token" {
			n += max(len(option.Args), 1)
		}
		if option == nil || n > len(args) {
			break
		}
		options, args = append(options, args[:n]), args[n:]
	}
	return options, args
}

func argsOf(texts []string) (args [][]byte) {
	for _, text := range texts {
		args = append(args, []byte(text))
	}
	return args
}
