package commands

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

// parsePolicy parses the options after the group name.
func parsePolicy(args [][]byte) (p groups.Policy, err error) {
	r := optionReader{args: args}
	given := r.readSettings(queueopts.Group, &p)
	switch err := r.err(); {
	case err != nil:
		return p, err
	case p.GroupIdle > 0 && p.GroupIdle <= p.AckWait:
		return p, reworded(
			fmt.Errorf("%w: GROUPIDLE must be greater than ACKWAIT, not '%d'", ErrNotInteger, p.GroupIdle),
			fmt.Sprintf("%v: GROUPIDLE is longer than ACKWAIT, not '%d'", ErrNotInteger, p.GroupIdle))
	case p.AckWait == 0 && slices.ContainsFunc(given, (*queueopts.Option).Basic):
		return p, errNeedsAckWait
	}
	if p.AckWait > 0 && given.Find("BACKOFF") == nil {
		p.BackoffFirst, p.BackoffLongest = queueopts.DefaultBackoffFirst, queueopts.DefaultBackoffLongest
	}
	f, err := r.filter()
	p.Filter = f.Encode()
	if err == nil && max(len(p.FairBy), len(p.PriorityBy)) > filter.MaxText {
		return p, fmt.Errorf("ERR the field of FAIRBY or PRIORITYBY can have at most %d bytes", filter.MaxText)
	}
	return p, cmp.Or(err, checkCombination(given))
}

// checkPolicy validates the policy for a group of the stream at key.
func checkPolicy(p *groups.Policy, key []byte) error {
	if p.Deliveries == 0 {
		return nil
	}
	err := checkDeadLetters(p.DeadLetters, key)
	if !errors.Is(err, ErrCrossSlot) {
		return err
	}
	err = fmt.Errorf("%w: the dead-letter stream needs the hash tag of its queue", err)
	if name := taggedLike(string(key), p.DeadLetters); name != "" {
		err = fmt.Errorf("%w, for example '%s'", err, name)
	}
	return err
}

// taggedLike suggests a name similar to deadKey that is in the stream's hash slot. It returns "" if no hash tag maps to that slot, or
// if the name is unsuitable for an error message.
func taggedLike(stream, deadKey string) string {
	const longest = 200
	tag := stream
	_, inside, _ := strings.Cut(stream, "{")
	if end := strings.IndexByte(inside, '}'); end > 0 {
		tag = inside[:end]
	}
	suffix, found := strings.CutPrefix(deadKey, tag)
	if !found {
		suffix = "." + deadKey
	}
	name := "{" + tag + "}" + suffix
	if len(name) > longest || !strconv.CanBackquote(name) || checkDeadLetters(name, []byte(stream)) != nil {
		return ""
	}
	return name
}

// checkDeadLetters checks that deadKey is a valid dead-letter stream for the given stream.
func checkDeadLetters(deadKey string, stream []byte) error {
	switch {
	case deadKey == string(stream):
		return errOwnDeadLetters
	case keyspace.Slot([]byte(deadKey)) != keyspace.Slot(stream):
		return ErrCrossSlot
	}
	return nil
}

// PolicyArgs returns the options of XQ.SET that set the policy.
func PolicyArgs(p *groups.Policy) (args []string) {
	if *p == (groups.Policy{}) {
		return nil
	}
	var plain groups.Policy
	for _, o := range queueopts.Group {
		switch {
		case o == queueopts.Filter:
			f, _ := filter.Decode(p.Filter)
			for _, t := range f.Terms() {
				args = append(args, o.Token, t.Field, t.Pattern)
			}
		case o.Token != "BACKOFF":
			args = appendSetting(args, o, p, &plain)
		case p.Queue() && (p.BackoffFirst != queueopts.DefaultBackoffFirst || p.BackoffLongest != queueopts.DefaultBackoffLongest):
			args = append(args, o.Token, fmt.Sprint(p.BackoffFirst), fmt.Sprint(p.BackoffLongest))
		}
	}
	return args
}

// streamOf returns the stream at a key, or nil if the key is nil or holds something else.
func streamOf(k *keyspace.Key) *keyspace.StreamValue {
	if k == nil {
		return nil
	}
	s, _ := k.Stream()
	return s
}

// deadLetterStreams returns the dead-letter streams of a stream's groups. s may be nil.
func deadLetterStreams(s *keyspace.StreamValue) (names [][]byte) {
	if s == nil {
		return nil
	}
	s.EachGroup(func(_ string, g *groups.Group) bool {
		if to := g.Policy().DeadLetters; to != "" {
			names = append(names, []byte(to))
		}
		return true
	})
	return names
}

// checkNewName returns an error if the stream cannot be stored under name, because the dead-letter stream of one of its groups has
// that name or is in a different slot. s may be nil.
func checkNewName(s *keyspace.StreamValue, name []byte) error {
	for _, deadKey := range deadLetterStreams(s) {
		if err := checkDeadLetters(string(deadKey), name); err != nil {
			return err
		}
	}
	return nil
}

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

// has reports whether the option with this name was read.
func (r *optionReader) has(name string) bool { return FindWord(r.given, 0, name) >= 0 }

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

// ArgsOf converts words to the arguments of a command.
func ArgsOf[T ~string](texts []T) (args [][]byte) {
	for _, text := range texts {
		args = append(args, []byte(text))
	}
	return args
}
