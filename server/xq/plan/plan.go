package plan

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/streams"
)

// Planner plans operations on one server.
type Planner struct {
	Client xq.Client
	// Within is the Bound of a plan that the user has confirmed, if the same operation is planned again.
	Within *Bound
	// Progress receives the number of dead letters that a running redrive has moved. It may be nil.
	Progress func(entries int)
}

// Bound is the extent of a plan.
type Bound struct {
	Last    streams.ID // no later entry is affected
	Entries int
	Replays bool
}

// Plan is what an operation will do. Its phrases continue a sentence that begins with "This".
type Plan struct {
	// Effect is what needs a confirmation even in a script, such as "deletes 3 of 5 entries". It is
	// empty if nothing is lost.
	Effect string
	// Warnings are further consequences. Without an Effect, a script need not confirm them.
	Warnings []string

	Entries  Count  // deleted, skipped, acknowledged, canceled or redriven
	Replayed Count  // delivered again
	Kept     int    // the entries that a trim leaves
	Contents string // what a deleted stream or group has, such as "5 entries and 1 group"

	Commands [][]string
	Last     streams.ID // see Bound
	// Grown is set if the plan exceeds Planner.Within, so that it needs a new confirmation.
	Grown bool

	run func() (Result, error)
}

// Result is what a plan has done.
type Result struct {
	Entries int      // the sum of the counts in the replies
	Left    []string // the named jobs that were not canceled

	// These fields are for a redrive.
	Readded   int // the jobs that were added as new entries, which every group receives
	Kept      int // the dead letters that remain
	FirstKept string
	Cause     error // the first error reply, if one made dead letters remain
}

// Run sends the plan's commands, and stops at the first error. The result counts what was done before it.
func (p Plan) Run() (Result, error) { return p.run() }

// Bound returns the value for Planner.Within.
func (p Plan) Bound() Bound { return Bound{p.Last, p.Entries.N, p.Replayed.N > 0} }

// String joins the effect and the warnings. It is empty if there is nothing to confirm.
func (p Plan) String() string { return joinPhrases(append([]string{p.Effect}, p.Warnings...)...) }

func joinPhrases(phrases ...string) string {
	return strings.Join(slices.DeleteFunc(phrases, func(s string) bool { return s == "" }), ", and ")
}

// warn adds a warning, unless it is empty.
func (p *Plan) warn(phrase string) {
	if phrase != "" {
		p.Warnings = append(p.Warnings, phrase)
	}
}

// affect adds to the effect.
func (p *Plan) affect(phrase string) { p.Effect = joinPhrases(p.Effect, phrase) }

// ReaddedNote returns a sentence about Readded with a leading space, or "".
func (r Result) ReaddedNote() string {
	if r.Readded == 0 {
		return ""
	}
	return " Of these, " + display.Count(r.Readded, "entry was", "entries were") +
		" no longer in the stream and had to be added again, so every consumer group of the stream receives the new entries."
}

// Count is a number of entries.
type Count struct {
	N      int
	AtMost bool // N is an upper bound
}

func atMost(n int) Count { return Count{n, n > 0} }

// Of formats the count with a noun, as in "up to 3 jobs".
func (c Count) Of(one, many string) string {
	if c.AtMost {
		return "up to " + display.Count(c.N, one, many)
	}
	return display.Count(c.N, one, many)
}

func (c Count) String() string { return c.Of("entry", "entries") }

// sending returns a plan that runs some commands.
func (c Planner) sending(commands ...[]string) Plan {
	return Plan{Commands: commands, run: func() (done Result, _ error) {
		for _, command := range commands {
			send := c.Client.Change
			if command[0] == "XQ.SET" || command[0] == "XQ.ALTER" { // these can be repeated
				send = c.Client.Do
			}
			reply, err := send(redisconn.Args(command)...).Result()
			if err != nil {
				return done, err
			}
			n, _ := reply.(int64)
			done.Entries += int(n)
		}
		return done, nil
	}}
}

// batch is the number of IDs in one command.
const batch = 1000

// inBatches returns commands that begin with some words, and have all IDs between them.
func inBatches(ids []string, words ...string) (commands [][]string) {
	for part := range slices.Chunk(ids, batch) {
		commands = append(commands, slices.Concat(words, part))
	}
	return commands
}

// limit lowers an ID to the confirmed bound, if there is one.
func (c Planner) limit(last streams.ID) streams.ID {
	if c.Within == nil {
		return last
	}
	return lower(last, c.Within.Last)
}

func lower(a, b streams.ID) streams.ID {
	if b.Less(a) {
		return b
	}
	return a
}

// exceeds reports whether a number of entries is more than the user has confirmed.
func (c Planner) exceeds(n int) bool { return c.Within != nil && n > c.Within.Entries }

// blocks returns the warning for an operation that can remove the dependencies of some waiting jobs.
func blocks(dependents int) string {
	if dependents <= 0 {
		return ""
	}
	return "blocks the jobs that wait for an affected job (" + display.Count(dependents, "job waits", "jobs wait") + " for others)"
}

// clockSkew is how far the clock of a user may be ahead.
const clockSkew = time.Minute

// CheckTime rejects a position in the future, which usually indicates a wrong time zone. A group at that
// position would skip all entries until then, and a trim would delete the whole stream.
func CheckTime(at, now time.Time) error {
	if !at.After(now.Add(clockSkew)) {
		return nil
	}
	const layout = time.DateTime + " MST"
	return fmt.Errorf("%s is in the future: the local time is %s", at.Format(layout), now.Format(layout))
}

func parseID(text string) streams.ID {
	id, _ := streams.ParseID([]byte(text), 0) // it comes from a reply
	return id
}
