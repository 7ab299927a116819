package plan

import (
	"math"
	"slices"

	"github.com/millrace-io/millrace/internal/state/topic"
)

// Concurrent reads stay with one partition for sharedReads reads or sharedFor ms. They and their
// acknowledgments then share log entries, instead of costing each partition an entry of its own.
const (
	sharedReads = 128
	sharedFor   = 20
)

// maxCharge limits the entries for which one request is charged, so that a huge COUNT cannot make its
// partition wait for long.
const maxCharge = 1 << 16

// Scheduler divides the reads of a consumer group among partitions, by start-time fair queuing. It
// charges a read when it is sent, so concurrent reads are divided like sequential ones.
type Scheduler struct {
	Offset int // rotates the partitions that are tied

	accounts map[Partition]*account
	now      float64 // virtual time, in entries per flow
	fair     bool
	urgent   []Partition

	current  Partition
	since    int64
	reads    int  // that current has had in a row; 0 if it has run out of work
	waiting  bool // for a result
	overlaps bool // a read has begun while waiting
}

type account struct {
	next  float64 // the virtual time of its next read
	flows int
}

func (s *Scheduler) account(p Partition) *account {
	if s.accounts == nil {
		s.accounts = map[Partition]*account{}
	}
	a := s.accounts[p]
	if a == nil {
		a = new(account)
		s.accounts[p] = a
	}
	a.next = max(a.next, s.now) // a partition without work saves no credit
	return a
}

// charge counts a read. A negative limit means none.
func (a *account) charge(limit int64) {
	a.next += float64(min(uint64(limit), maxCharge)) / float64(max(a.flows, 1))
}

func (s *Scheduler) earliest(among []Piece) (index int) {
	next := math.Inf(1)
	for n := range among {
		i := (n + s.Offset) % len(among)
		if a := s.account(among[i].Partition); a.next < next {
			index, next = i, a.next
		}
	}
	s.now = next
	return index
}

func indexOf(pieces []Piece, of Partition) int {
	return slices.IndexFunc(pieces, func(p Piece) bool { return p.Partition == of })
}

// Urge makes Pick choose a partition soon, because it has an entry that must begin a reply.
func (s *Scheduler) Urge(p Partition) {
	if !slices.Contains(s.urgent, p) {
		s.urgent = append(s.urgent, p)
	}
}

// Pick returns the index of the piece that gets a whole read.
func (s *Scheduler) Pick(among []Piece, limit, nowMs int64) int {
	for len(s.urgent) > 0 {
		i := indexOf(among, s.urgent[0])
		s.urgent = s.urgent[1:]
		if i >= 0 {
			return i
		}
	}
	s.overlaps = s.overlaps || s.waiting
	i := indexOf(among, s.current)
	if i < 0 || !s.overlaps || s.fair || s.reads == 0 || s.reads == sharedReads || nowMs-s.since > sharedFor {
		i = s.earliest(among)
		s.current, s.since, s.reads, s.overlaps = among[i].Partition, nowMs, 0, false
	}
	s.reads++
	s.waiting = true
	s.account(s.current).charge(limit)
	return i
}

// Divide returns how many entries to request from each piece. A negative limit means none.
func (s *Scheduler) Divide(among []Piece, limit int64) []int64 {
	const stepsPerPiece = 4
	if limit < 0 {
		return slices.Repeat([]int64{limit}, len(among))
	}
	limits, step := make([]int64, len(among)), max(limit/int64(stepsPerPiece*len(among)), 1)
	for ; limit > 0; limit -= step {
		step = min(step, limit)
		i := s.earliest(among)
		limits[i] += step
		s.account(among[i].Partition).charge(step)
	}
	return limits
}

// Record takes the result of a request. full means that it has reached its limit.
func (s *Scheduler) Record(p Partition, b topic.Backlog, full bool) {
	a := s.account(p)
	a.flows, s.waiting = b.Flows, false
	if full {
		s.fair = b.Fair
		return
	}
	a.next = s.now + 1
	if p == s.current {
		s.reads = 0
	}
}
