package commands

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/millrace-io/millrace/internal/cron"
	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/internal/state/topic"
)

// Nodes and releases have different time zone data, so rules are evaluated only before a command is
// logged: by resolveFirst on the node that receives XQ.SCHEDULE, and by cronResolver on the leader.
// Applying the log only looks up their results.

const (
	// resolvedOption precedes the result of resolveFirst in a logged XQ.SCHEDULE. Clients cannot send it.
	resolvedOption = "RESOLVED"
	// internalCron is "tend" with a cronTimes as its first argument.
	internalCron = "cron"
	// cronSkew is how far, in ms, the log's time may differ from the receiving node's clock without
	// leaving the first due time to the leader.
	cronSkew = 60_000
	// cronRetry is the delay in ms after a leader could not evaluate a rule.
	cronRetry = 60_000
	// maxCronStreams replaces maxMaintained for streams with a cron schedule that is due. Many are due
	// in the same millisecond, and only one maintenance command is in flight at a time.
	maxCronStreams = 512
)

// resolveFirst returns a start time and the consecutive occurrences after it, as varints. They
// surround now, because only the log's time can decide which of them is the first. If from is not 0,
// there is one occurrence, the first at or after from.
func resolveFirst(c *scheduled.Cron, from, now int64) ([]byte, error) {
	if c.Zone == "" {
		return nil, errors.New("TZ is empty: use an IANA name such as Europe/Berlin, or omit TZ for UTC")
	}
	rule, err := cron.Parse(c.Rule, c.Zone)
	if err != nil {
		return nil, err
	}
	at, until := now-cronSkew, now+cronSkew
	if from != 0 {
		at, until = from-1, from-1
	}
	resolved := binary.AppendVarint(nil, at)
	for at <= until {
		next := rule.Next(time.UnixMilli(at))
		if next.IsZero() {
			return nil, fmt.Errorf("cron rule %.80q never fires in %s: daylight saving time skips all its times", c.Rule, c.Zone)
		}
		at = next.UnixMilli()
		resolved = binary.AppendVarint(resolved, at)
	}
	return resolved, nil
}

// firstDue selects the first due time from the result of resolveFirst. It returns false if the
// result does not cover now, the log's time.
func firstDue(resolved []byte, from, now int64) (at int64, ok bool) {
	if from != 0 {
		now = from - 1
	}
	d := decode.Reader{Rest: resolved}
	if d.Varint() > now {
		return 0, false
	}
	for len(d.Rest) > 0 && !d.Failed {
		at = d.Varint()
		if at > now {
			return at, true
		}
	}
	return 0, false
}

// cronTimes has the next due time of rules in Unix ms, or 0 if the leader could not evaluate the rule.
// All schedules with the same rule and zone share an element.
type cronTimes map[scheduled.Cron]int64

// cronResolver builds the cronTimes of one maintenance command. Each element is logged as rule, zone
// (both length-prefixed), Since and the due time (both signed varints).
type cronResolver struct {
	now     int64
	left    int // scheduled entries that may still be visited, besides the first of each stream
	seen    map[scheduled.Cron]bool
	encoded []byte
}

// visit resolves the rules of the entries that are due, in the order in which addScheduled reaches
// them. It reports whether there are any. s may be nil.
func (r *cronResolver) visit(s *keyspace.StreamValue) (found bool) {
	if s == nil || !s.Scheduled().HasCron() {
		return false
	}
	s.Scheduled().Ascend(math.MinInt64, "", func(e *scheduled.Entry) bool {
		if e.At > r.now {
			return false
		}
		r.left--
		if e.Cron != nil {
			found = true
			r.resolve(*e.Cron)
		}
		return r.left > 0
	})
	return found
}

func (r *cronResolver) resolve(c scheduled.Cron) {
	if r.seen[c] {
		return
	}
	if r.seen == nil {
		r.seen = map[scheduled.Cron]bool{}
	}
	r.seen[c] = true
	after, next := r.now, int64(0)
	if c.Since != 0 {
		after = min(c.Since, r.now)
	}
	if rule, err := cron.Parse(c.Rule, c.Zone); err == nil {
		next = max(rule.Next(time.UnixMilli(after)).UnixMilli(), 0)
	}
	r.encoded = binary.AppendVarint(c.AppendTo(r.encoded), next)
}

// applyCron applies internalCron.
func applyCron(m *Machine, args [][]byte) error {
	if len(args) == 0 {
		return ErrSyntax
	}
	times, ok := decodeCronTimes(args[0])
	if !ok {
		return ErrSyntax
	}
	maintainStreams(m, args[1:], times)
	return nil
}

// decodeCronTimes decodes the result of a cronResolver.
func decodeCronTimes(encoded []byte) (cronTimes, bool) {
	times := cronTimes{}
	for d := (decode.Reader{Rest: encoded}); len(d.Rest) > 0; {
		c := scheduled.ReadCron(&d)
		times[c] = d.Varint()
		if d.Failed {
			return nil, false
		}
	}
	return times, true
}

// advance returns the successor of a cron entry that is due, and whether an occurrence is to be
// added. The successor is nil if the entry became due after the leader built the command.
func (times cronTimes) advance(e *scheduled.Entry, now int64) (successor *scheduled.Entry, occurs bool) {
	next, ok := times[*e.Cron]
	occurs = e.Cron.Since == 0
	switch {
	case !ok, occurs && next != 0 && next <= e.At:
		return nil, false
	case next != 0:
		return e.Resolved(next), occurs
	case occurs:
		return e.Unresolved(now, now+cronRetry), true
	}
	return e.Unresolved(e.Cron.Since, now+cronRetry), false
}

// warnUnresolved logs a schedule whose rule the leader could not evaluate.
func (m *Machine) warnUnresolved(stream []byte, e *scheduled.Entry) {
	if m.silent || m.time-m.warnedCron < cronRetry {
		return
	}
	m.warnedCron = m.time
	m.logger.Warn("cannot evaluate cron schedule; retrying every minute", "code", "queue-cron-unresolved",
		"stream", topic.NameOf(stream), "name", e.Name, "rule", e.Cron.Rule, "zone", e.Cron.Zone)
}
