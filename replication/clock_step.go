package replication

import (
	"encoding/binary"
	"math"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/resp/wire"
)

// A clock step is an internal request that moves the partition's time, in either direction:
//
//	clock steps from by note
//
// The state counts the steps, and each reading of a clock carries that count. Entries that were in flight during a step have the
// old count. They run at the state's time, so they cannot undo the step.
const (
	requestClockStep = "clock"
	// ClockStepWithin is how far, in ms, the time of a step's entry may differ from ClockStep.From.
	ClockStepWithin = 60_000
)

// clockSteps describes all steps of a partition's clock. It is replicated state.
type clockSteps struct {
	count uint32
	sum   int64 // in ms
}

func (s clockSteps) appendTo(b []byte) []byte {
	return binary.AppendVarint(binary.AppendUvarint(b, uint64(s.count)), s.sum)
}

// clockReading is a time in Unix ms, and the number of steps before it.
type clockReading struct {
	ms    int64
	steps uint32
}

// packedTimeBits is the size of the time in a packed reading. Without steps, that is a plain time, which older versions expect.
const packedTimeBits = 44

func (r clockReading) pack() uint64 { return uint64(r.steps)<<packedTimeBits | uint64(r.ms) }

func unpackReading(n int64) clockReading {
	return clockReading{n & (1<<packedTimeBits - 1), uint32(n >> packedTimeBits)}
}

// ReadClock is like Now. It also returns how often the clock has been stepped.
func (p *Partition) ReadClock() (ms int64, steps uint32) {
	r := p.state.clock.reading()
	return r.ms, r.steps
}

// ClockStep is a correction of a partition's clock. It is rejected if the reading on which it is based is outdated, so concurrent
// corrections do not add up.
type ClockStep struct {
	From  int64 // From and Steps are the result of ReadClock
	Steps uint32
	By    int64  // in ms
	Note  []byte // for Stepping.StepClock
}

// Request returns the request for SubmitInternal.
func (s ClockStep) Request() *Request {
	args := [][]byte{[]byte(requestClockStep)}
	for _, n := range []int64{int64(s.Steps), s.From, s.By} {
		args = append(args, strconv.AppendInt(nil, n, 10))
	}
	return &Request{Args: append(args, s.Note)}
}

func isClockStep(r *Request) bool {
	return r.Kind == Internal && len(r.Args) == 5 && string(r.Args[0]) == requestClockStep
}

func parseClockStep(r *Request) (s ClockStep, err error) {
	var n [3]int64
	for i := range n {
		if n[i], err = strconv.ParseInt(string(r.Args[1+i]), 10, 64); err != nil {
			return s, err
		}
	}
	return ClockStep{Steps: uint32(n[0]), From: n[1], By: n[2], Note: r.Args[4]}, nil
}

// stepClock applies a clock step, and returns the reply.
func (a *application) stepClock(r *Request) []byte {
	s := &a.p.state
	step, err := parseClockStep(r)
	switch {
	case err != nil, s.time+step.By <= 0:
		return wire.AppendError(nil, "ERR invalid clock step")
	case step.Steps != s.steps.count, max(s.time-step.From, step.From-s.time) > ClockStepWithin:
		return wire.AppendError(nil, "TRYAGAIN the partition's clock has changed since it was read")
	}
	if m, ok := s.machine.(Stepping); ok {
		m.StepClock(r, a.ordinal, step.By, step.Note)
	}
	a.ordinal++
	s.steps = clockSteps{s.steps.count + 1, s.steps.sum + step.By}
	s.time += step.By
	s.tenure.since = max(s.tenure.since+step.By, 0)
	a.time = s.time
	return nil
}

// alignClockLocked makes the clock include the state's steps, and reports whether it lacked any.
func (s *state) alignClockLocked() bool {
	if s.aligned == s.steps {
		return false
	}
	s.aligned = s.steps
	s.clock.align(s.steps, s.time)
	return true
}

// align moves the clock by the steps that it lacks, but not before last, in Unix ms. A clock that still shows the machine's time,
// as during a replay, has never had the error that the steps correct.
func (c *Clock) align(steps clockSteps, last int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	by := steps.sum - c.steps.sum
	c.steps = steps
	if !c.isSet {
		return
	}
	latest := c.wall().Add(c.skew().Max).UnixNano() // an idle follower may be ahead of a leader that ran slow
	c.passLocked()
	c.now = max(min(c.now+by*int64(time.Millisecond), latest), last*int64(time.Millisecond))
	c.least, c.since = math.MaxInt64, c.read
	c.slept = c.suspended()
}
