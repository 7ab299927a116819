package commands

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// Limits for the options of a consumer group in XQ.SET.
const (
	minAckWait     = 100
	minIdleTimeout = 60_000                // ms
	maxWait        = 30 * 24 * 3600 * 1000 // ms
	maxDeliveries  = 1_000_000
	maxInFlight    = 1_000_000_000
)

// The default of BACKOFF, in ms.
const (
	defaultBackoff    = 1000
	defaultMaxBackoff = 60_000
)

// groupPolicy holds a consumer group's settings, parsed from the options of XQ.SET.
type groupPolicy struct {
	groups.Policy
	deadAt int // index of the dead-letter stream among the options, or -1
}

// parsePolicy parses the options after the group name.
func parsePolicy(args [][]byte) (p groupPolicy, err error) {
	p.deadAt = -1
	r := optionReader{args: args}
	needsAckWait, backoff := false, false
	for r.next() {
		switch {
		case parseRule(&r, &p.Policy):
			continue
		case r.is("ackwait"):
			p.AckWait = r.number(minAckWait, maxWait)
			continue
		case r.is("consumeridle"):
			p.ConsumerIdle = r.number(minIdleTimeout, maxNumber)
			continue
		case r.is("groupidle"):
			p.GroupIdle = r.number(minIdleTimeout, maxNumber)
			continue
		case r.is("backoff"):
			p.BackoffFirst, p.BackoffLongest, backoff = r.number(0, maxWait), r.number(0, maxWait), true
		case r.is("deadletter"):
			p.Deliveries, p.deadAt = r.number(1, maxDeliveries), r.at
			p.DeadLetters = string(r.text())
		case r.is("orderby"):
			p.Ordered, p.OrderBy = true, string(r.text())
		case r.is("maxinflight"):
			p.MaxInFlight = r.number(1, maxInFlight)
		default:
			r.invalid = true
		}
		needsAckWait = true
	}
	switch err := r.err(); {
	case err != nil:
		return p, err
	case p.GroupIdle > 0 && p.GroupIdle <= p.AckWait:
		return p, reworded(
			fmt.Errorf("%w: GROUPIDLE must be greater than ACKWAIT, not '%d'", ErrNotInteger, p.GroupIdle),
			fmt.Sprintf("%v: GROUPIDLE is longer than ACKWAIT, not '%d'", ErrNotInteger, p.GroupIdle))
	case needsAckWait && p.AckWait == 0:
		return p, errNeedsAckWait
	}
	if p.AckWait > 0 && !backoff {
		p.BackoffFirst, p.BackoffLongest = defaultBackoff, defaultMaxBackoff
	}
	f, err := r.filter()
	p.Filter = f.Encode()
	return p, cmp.Or(err, checkRules(&p.Policy))
}

// check validates the policy for a group of the stream at key.
func (p *groupPolicy) check(key []byte) error {
	if p.deadAt < 0 {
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
	option := optionWriter(&args)
	option(p.Queue(), "ACKWAIT", p.AckWait)
	option(p.Queue() && (p.BackoffFirst != defaultBackoff || p.BackoffLongest != defaultMaxBackoff), "BACKOFF", p.BackoffFirst, p.BackoffLongest)
	option(p.Deliveries > 0, "DEADLETTER", p.Deliveries, p.DeadLetters)
	option(p.Ordered, "ORDERBY", p.OrderBy)
	option(p.MaxInFlight > 0, "MAXINFLIGHT", p.MaxInFlight)
	option(p.ConsumerIdle > 0, "CONSUMERIDLE", p.ConsumerIdle)
	option(p.GroupIdle > 0, "GROUPIDLE", p.GroupIdle)
	return append(args, ruleArgs(p)...)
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
