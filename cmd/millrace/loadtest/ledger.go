package loadtest

import (
	"encoding/binary"
	"sync"
	"time"
)

// stamp identifies an entry. It is the start of the entry's only value.
type stamp struct {
	producer, number int
	due              time.Duration // since the start of the run
}

// MinSize is the size of an encoded stamp.
const MinSize = 16

func (s stamp) put(value []byte) {
	binary.BigEndian.PutUint64(value, uint64(s.producer)<<40|uint64(s.number))
	binary.BigEndian.PutUint64(value[8:], uint64(s.due))
}

func stampOf(value []byte) stamp {
	n := binary.BigEndian.Uint64(value)
	return stamp{int(n >> 40), int(n & (1<<40 - 1)), time.Duration(binary.BigEndian.Uint64(value[8:]))}
}

// What is known about an entry.
const (
	acknowledged = 1 << iota
	delivered
	stored
)

// Check is the result of verifying the entries.
type Check struct {
	Acknowledged int `json:"acknowledged"`
	Lost         int `json:"lost"`        // acknowledged, but missing or damaged at the end
	Duplicated   int `json:"duplicated"`  // further copies in the stream
	Reordered    int `json:"reordered"`   // stored after a later entry of the same producer
	Undelivered  int `json:"undelivered"` // stored, but skipped by the consumer group
	Redelivered  int `json:"redelivered"`
	Unconfirmed  int `json:"unconfirmed"` // sent, but not acknowledged
}

// ledger records the fate of each entry.
type ledger struct {
	mu     sync.Mutex
	fates  [][]byte // by producer and sequence number
	newest []int    // by producer, the highest acknowledged number that was found stored
	check  Check
}

func newLedger(producers int) *ledger {
	return &ledger{fates: make([][]byte, producers), newest: make([]int, producers)}
}

// sending records the next n entries of a producer.
func (l *ledger) sending(producer, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fates[producer] = append(l.fates[producer], make([]byte, n)...)
}

// record adds a fact. Stored entries are recorded last, in the order of the stream.
func (l *ledger) record(fact byte, stamps []stamp) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range stamps {
		if s.producer >= len(l.fates) || s.number >= len(l.fates[s.producer]) {
			continue
		}
		fate := &l.fates[s.producer][s.number]
		switch {
		case *fate&fact == delivered:
			l.check.Redelivered++
		case *fate&fact == stored:
			l.check.Duplicated++
		case fact != stored, *fate&acknowledged == 0: // an unconfirmed entry may be applied late
		case s.number < l.newest[s.producer]:
			l.check.Reordered++
		default:
			l.newest[s.producer] = s.number
		}
		*fate |= fact
	}
}

// result must be called last. drained means that the consumers have read all that the group delivers.
func (l *ledger) result(drained bool) Check {
	c := l.check
	for _, fates := range l.fates {
		for _, fate := range fates {
			if fate&acknowledged == 0 {
				c.Unconfirmed++
				continue
			}
			c.Acknowledged++
			if fate&stored == 0 {
				c.Lost++
			} else if drained && fate&delivered == 0 {
				c.Undelivered++
			}
		}
	}
	return c
}
