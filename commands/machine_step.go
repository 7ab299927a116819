package commands

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/streams"
)

// Maintenance works in steps. The leader chooses their length, and where unfinished work continues, and writes
// both into the log. So every replica does the same, and none consults its own load.

// StepLength is the leader's choice of how much work a step of maintenance does, in sixteenths of a
// normal step. Before feature.SizedSteps, the log has only the three lengths that are not positive.
type StepLength int

// The lengths. A normal step expires 1,000 keys, or adds as many delayed jobs.
const (
	ShortestSteps StepLength = 1
	ShortSteps    StepLength = 2
	NormalSteps   StepLength = 16
	LongSteps     StepLength = 64
	LongestSteps  StepLength = 1024

	unmarked    StepLength = 0 // like NormalSteps; also the length of the work that a command does itself
	markedShort StepLength = -1
	markedLong  StepLength = -2
)

func (l StepLength) isSized() bool { return l > 0 }

// limit scales a limit of a normal step.
func (l StepLength) limit(normal int) int {
	switch {
	case l.isSized():
		return normal * int(l) / int(NormalSteps)
	case l == markedShort:
		return normal / 4
	}
	return normal
}

// within returns the nearest length in a range.
func (l StepLength) within(shortest, longest StepLength) StepLength {
	return min(max(l, shortest), longest)
}

// at returns the nearest length that a log of some level can have.
func (l StepLength) at(level uint32) StepLength {
	switch {
	case level >= feature.SizedSteps:
		return l.within(ShortestSteps, LongestSteps)
	case l < NormalSteps && level >= feature.BoundedSteps:
		return markedShort
	case l > NormalSteps && level >= feature.KeyedStreams:
		return markedLong
	}
	return unmarked
}

// Pace sets the length of the next steps that maintain streams, and the pause after one that leaves a
// backlog, in ms. Only the goroutine that calls Maintenance may call it.
func (m *Machine) Pace(length StepLength, pause int64) {
	m.timers.streamSteps = length
	m.backlogPause.Store(pause)
}

// PaceExpiry is like Pace for the steps that delete expired keys.
func (m *Machine) PaceExpiry(length StepLength) { m.timers.expirySteps = length }

// Leftover is the work that a step of maintenance has left.
type Leftover struct {
	Due     bool // some work is due already
	Backlog bool // some work can wait for a pause
}

// Leftover returns what the last internal command has left.
func (m *Machine) Leftover() Leftover { return m.leftover }

// streamStep is what "tend" logs before the name of a stream: a list of named values, such as
//
//	db=0,length=16,consumer=512,from=2101-0,unreadable=1
//
// Before feature.SizedSteps it has the form
//
//	["!"] ["+" | "."] [[consumer] "/" [id] ":"] database
type streamStep struct {
	db         int
	length     StepLength
	unreadable bool // the leader could not load the cold entries for the step
	resume     resumption
}

// resumption is where the work of an earlier step continues.
type resumption struct {
	checks   bool
	consumer int        // if checks is set, the position from which large groups are checked for idle consumers
	from     streams.ID // where the retention policy continues, or zero
}

// checksFrom keeps the lowest position of its calls.
func (r *resumption) checksFrom(consumer int) {
	if !r.checks || consumer < r.consumer {
		r.checks, r.consumer = true, consumer
	}
}

func (s streamStep) encode() []byte {
	if !s.length.isSized() {
		return s.encodeMarks()
	}
	b := fmt.Appendf(nil, "db=%d,length=%d", s.db, s.length)
	if s.resume.checks {
		b = fmt.Appendf(b, ",consumer=%d", s.resume.consumer)
	}
	if !s.resume.from.IsZero() {
		b = s.resume.from.AppendText(append(b, ",from="...))
	}
	if s.unreadable {
		b = append(b, ",unreadable=1"...)
	}
	return b
}

func parseStreamStep(arg []byte) (s streamStep, ok bool) {
	if !bytes.Contains(arg, []byte("=")) {
		return parseMarks(string(arg))
	}
	for pair := range strings.SplitSeq(string(arg), ",") {
		var err error
		switch name, value, _ := strings.Cut(pair, "="); name {
		case "db":
			s.db, err = strconv.Atoi(value)
		case "length":
			var n int
			n, err = strconv.Atoi(value)
			s.length = StepLength(n).within(ShortestSteps, LongestSteps)
		case "consumer":
			s.resume.checks = true
			s.resume.consumer, err = strconv.Atoi(value)
		case "from":
			s.resume.from, _ = streams.ParseID([]byte(value), 0)
		case "unreadable":
			s.unreadable = true
		default:
			return s, false
		}
		if err != nil {
			return s, false
		}
	}
	return s, true
}

// unfinished holds the streams whose last step has left a pass unfinished. Snapshots omit it. Without an
// element, the stream's next pass begins at the start.
type unfinished map[blocking.Key]unfinishedPass

type unfinishedPass struct {
	resumption
	soonest   int64 // when the first of the consumers that were checked so far may be deleted
	consumers int   // how many there were after the last step
}

// maxUnfinished bounds the elements that deleted and renamed streams leave behind.
const maxUnfinished = 1 << 16

func (u unfinished) set(db int, name []byte, pass unfinishedPass) {
	switch key := (blocking.Key{DB: db, Name: string(name)}); {
	case pass.resumption == resumption{}:
		delete(u, key)
	case len(u) < maxUnfinished:
		u[key] = pass
	default:
		clear(u)
		u[key] = pass
	}
}

func (u unfinished) of(db int, name string) unfinishedPass {
	return u[blocking.Key{DB: db, Name: name}]
}
