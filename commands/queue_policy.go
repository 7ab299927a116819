package commands

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/groups"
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

// policyArgs returns the options of XQ.SET that set the policy.
func policyArgs(p *groups.Policy) (args []string) {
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
