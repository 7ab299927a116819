package commands

import (
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/streams"
)

// Maintenance works in steps. The leader chooses their length, and where unfinished work continues, and writes
// both into the log. So every replica does the same, and none consults its own load.

// StepLength is the leader's choice of how much work a step of maintenance does.
type StepLength uint8

// The lengths. Short steps take about a millisecond.
const (
	NormalSteps StepLength = iota
	ShortSteps             // clients write, and have time to notice a delay
	LongSteps              // no client writes
)

// shortPart divides the limits of a short step.
const shortPart = 4

func (l StepLength) limit(normal int) int {
	if l == ShortSteps {
		return normal / shortPart
	}
	return normal
}

// Pace sets the length of the next steps, and the pause after one that leaves a backlog, in ms. Only the
// goroutine that calls Maintenance may call it.
func (m *Machine) Pace(length StepLength, pause int64) {
	if length == ShortSteps && m.level < feature.BoundedSteps {
		length = NormalSteps
	}
	m.stepLength = length
	m.backlogPause.Store(pause)
}

// LeftBacklog reports whether the last internal command has left work that can wait for a pause.
func (m *Machine) LeftBacklog() bool { return m.leftBacklog }

// streamStep is what "tend" logs before the name of a stream. It has the form
//
//	["!"] ["+" | "."] [[consumer] "/" [id] ":"] database
type streamStep struct {
	db         int
	length     StepLength
	unreadable bool // the leader could not load the cold entries for the step
	resume     resumption
}

const (
	unreadableMark = "!"
	longMark       = "+"
	shortMark      = "."
)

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
	b := []byte([...]string{ShortSteps: shortMark, LongSteps: longMark}[s.length])
	if r := s.resume; r != (resumption{}) {
		if r.checks {
			b = strconv.AppendInt(b, int64(r.consumer), 10)
		}
		b = append(b, '/')
		if !r.from.IsZero() {
			b = r.from.AppendText(b)
		}
		b = append(b, ':')
	}
	return strconv.AppendInt(b, int64(s.db), 10)
}

func parseStreamStep(arg []byte) (s streamStep, ok bool) {
	var text string
	text, s.unreadable = strings.CutPrefix(string(arg), unreadableMark)
	if rest, long := strings.CutPrefix(text, longMark); long {
		text, s.length = rest, LongSteps
	} else if rest, short := strings.CutPrefix(text, shortMark); short {
		text, s.length = rest, ShortSteps
	}
	if resume, db, resumes := strings.Cut(text, ":"); resumes {
		consumer, id, _ := strings.Cut(resume, "/")
		position, err := strconv.ParseUint(consumer, 10, 31)
		s.resume.consumer, s.resume.checks = int(position), err == nil
		s.resume.from, _ = streams.ParseID([]byte(id), 0)
		text = db
	}
	var err error
	s.db, err = strconv.Atoi(text)
	return s, err == nil
}

// unfinished holds the streams whose last step has left a pass unfinished. Snapshots omit it. Without an
// element, the stream's next pass begins at the start.
type unfinished map[blocking.Key]unfinishedPass

type unfinishedPass struct {
	resumption
	soonest int64 // when the first of the consumers that were checked so far may be deleted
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
