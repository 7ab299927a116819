package topic

import (
	"slices"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/streams"
)

// Shard is the state that a shard has in addition to its stream.
type Shard struct {
	Spec
	Number  int
	Version uint64 // of the last Config that it has applied
	// Token identifies the request that created the shard, until the shard is activated. Only then is it 0, and serves commands.
	Token uint64
	Floor streams.ID
	// MissingDeadLetters names a dead-letter topic that did not exist when an entry had to move there.
	MissingDeadLetters string
	Rosters            []Roster // of the groups with EXCLUSIVE
	// Trimmed is at or above the ID of each entry that was trimmed at feature level 5.
	Trimmed streams.ID
	Turns   []Turn
}

// Turn is where a group's next read of a span begins.
type Turn struct {
	Group string
	Shard int
	Left  int // with FAIRBY, the entries that remain of a turn that has begun
}

// Turn returns the turn of a group.
func (s *Shard) Turn(group []byte) Turn {
	for _, t := range s.Turns {
		if t.Group == string(group) {
			return t
		}
	}
	return Turn{Group: string(group)}
}

// WithTurn returns a copy of the shard in which t replaces the turn of its group.
func (s Shard) WithTurn(t Turn) *Shard {
	s.Turns = slices.DeleteFunc(slices.Clone(s.Turns), func(old Turn) bool { return old.Group == t.Group })
	if t != (Turn{Group: t.Group}) {
		s.Turns = append(s.Turns, t)
	}
	return &s
}

// Serves reports whether s is an active shard of the topic. s may be nil.
func (s *Shard) Serves(id ID) bool {
	return s != nil && s.Token == 0 && (s.ID == id || broken.Is(broken.StaleDefinition))
}

// Watermark returns the ID up to which the shard is complete, given the last ID of its stream.
func (s *Shard) Watermark(last streams.ID) streams.ID { return Higher(last, s.Floor) }

// NextID returns the ID of the next entry, given the last ID of the stream.
func (s *Shard) NextID(last streams.ID, nowMs int64) streams.ID {
	if !broken.Is(broken.NoFloor) {
		last = s.Watermark(last)
	}
	if uint64(nowMs) > last.Ms {
		return streams.ID{Ms: uint64(nowMs), Seq: uint64(s.Number)}
	}
	id := streams.ID{Ms: last.Ms, Seq: last.Seq - last.Seq%seqStride + uint64(s.Number)}
	if id.Seq <= last.Seq {
		id.Seq += seqStride
	}
	return id
}

// Roster returns the roster of a group, which may be empty.
func (s *Shard) Roster(group []byte) Roster {
	for _, r := range s.Rosters {
		if r.Group == string(group) {
			return r
		}
	}
	return Roster{Group: string(group)}
}

// WithRoster returns a copy of the shard in which r replaces the roster of its group.
func (s Shard) WithRoster(r Roster) *Shard {
	s.Rosters = slices.DeleteFunc(slices.Clone(s.Rosters), func(old Roster) bool { return old.Group == r.Group })
	if len(r.Members) > 0 {
		s.Rosters = append(s.Rosters, r)
	}
	return &s
}
