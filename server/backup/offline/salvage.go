package offline

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/partitions/fsm"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/streams"
)

// LostEntries is a range of stream entries that a recovery could not read.
type LostEntries struct {
	Database    int
	Stream      string
	First, Last streams.ID
	Entries     uint64
	Why         string
	// BeforeReplay is true if the log had to be replayed without these entries.
	BeforeReplay bool

	key string // that of the shard, for a topic
}

func compareLost(a, b LostEntries) int {
	return cmp.Or(a.Database-b.Database, strings.Compare(a.key, b.key), a.First.Compare(b.First))
}

// maxBlockingPacks limits how often a recovery starts over for a single pack.
const maxBlockingPacks = 8

// blockingPacks lists the damaged packs on which a replay has halted. Once full, it stands for all packs.
type blockingPacks []streams.PackNumber

func (b blockingPacks) has(n streams.PackNumber) bool {
	return len(b) >= maxBlockingPacks || slices.Contains(b, n)
}

// salvageMachine is a state machine that copies its packs to a new directory. It drops unreadable blocks
// only after the replay, so that commands that failed on a declared loss fail again. The exception is
// blocking packs.
type salvageMachine struct {
	fsm.Machine
	salvager
	id       replication.PartitionID
	from     *tiered.Store
	packing  sync.Locker // guards salvager.to, which all partitions share
	blocking blockingPacks
	err      error // first error from writing packs created during replay
}

// Restore implements replication.StateMachine.
func (m *salvageMachine) Restore(r replication.SectionReader) error {
	if err := m.Machine.Restore(r); err != nil {
		return err
	}
	m.Batches.Reached(uint32(m.id), m.Commands.Ownership().Version)
	m.packing.Lock()
	defer m.packing.Unlock()
	_ = m.from.Adopt(m.Commands.State().TakePacks()) // the blocks of packs without a file are unreadable
	m.lost = nil                                     // an attempt with a newer snapshot may have failed
	return m.dropBlocking()
}

// Salvage implements replication.Salvager.
func (m *salvageMachine) Salvage() error {
	if m.err != nil {
		return m.err
	}
	m.packing.Lock()
	defer m.packing.Unlock()
	m.to.AtLevel(m.Commands.Level())
	return m.copyPacks(m.Commands.State())
}

// dropBlocking removes the unreadable blocks of the blocking packs.
func (m *salvageMachine) dropBlocking() (err error) {
	results := map[*streams.Pack]error{}
	m.Commands.State().View().EachPack(func(of keyspace.StreamName, h streams.Held) bool {
		if !m.blocking.has(h.Number()) {
			return true
		}
		why, known := results[h.Pack]
		if !known {
			_, why = tiered.AppendPack(nil, h.Pack)
			results[h.Pack] = why
		}
		if why != nil {
			err = m.salvageBlock(m.Commands.State(), of, h, m.Commands)
		}
		return err == nil
	})
	return err
}

// Apply implements replication.StateMachine. It writes new packs to the new directory at once, because the log may be long.
func (m *salvageMachine) Apply(r *replication.Request, ordinal uint32, out []byte) ([]byte, *blocking.Wait) {
	out, wait := m.Machine.Apply(r, ordinal, out)
	if made := m.Commands.State().TakePacks(); len(made) > 0 && m.err == nil {
		m.packing.Lock()
		defer m.packing.Unlock()
		m.to.AtLevel(m.Commands.Level())
		m.err = m.to.Keep(made)
	}
	return out, wait
}

// salvager copies packs to a new directory, and lists the entries that it cannot read.
type salvager struct {
	to   *tiered.Import
	lost []LostEntries
}

// copyPacks copies the packs of a state, and removes the unreadable ones from it.
func (sv *salvager) copyPacks(state *keyspace.State) (err error) {
	var b []byte
	results := map[*streams.Pack]error{}
	state.View().EachPack(func(of keyspace.StreamName, h streams.Held) bool {
		why, again := results[h.Pack]
		if !again {
			b, why = tiered.AppendPack(b[:0], h.Pack)
			results[h.Pack] = why
		}
		if why != nil {
			err = sv.salvageBlock(state, of, h, nil)
		} else if !again {
			err = sv.to.Add(b)
		}
		return err == nil
	})
	return err
}

// salvageBlock drops a block of a damaged pack if it is unreadable, and otherwise moves it into memory. replay is
// nil unless that machine has yet to apply its log. An intact block then stays on disk if possible, because
// the work of a logged command depends on what is there.
func (sv *salvager) salvageBlock(state *keyspace.State, of keyspace.StreamName, h streams.Held, replay *commands.Machine) error {
	beforeReplay := replay != nil
	s, _ := state.DB(of.DB).GetForWrite([]byte(of.Name), 0).StreamForWrite()
	defer state.End(0)
	_, why := h.Target().Load(streams.PackEntries)
	switch {
	case why == nil:
		if _, err := h.Target().Load(streams.PackIDs); err == nil && beforeReplay {
			return nil
		}
		return unpack(s.Stream, h.First)
	case !tiered.IsDamage(why):
		return why
	}
	sv.noteLost(of, s, h, why, beforeReplay)
	if beforeReplay {
		replay.ReplayWithout(of, s, h)
	} else {
		s.DropPack(h.First)
	}
	return nil
}

// noteLost adds a block to the lost ranges. It extends the last range if no entry lies between them.
func (sv *salvager) noteLost(of keyspace.StreamName, s *keyspace.StreamValue, h streams.Held, why error, beforeReplay bool) {
	l := LostEntries{
		Database: of.DB, Stream: topic.NameOf(of.Name), First: h.FirstLive, Last: h.LastLive, Entries: h.Entries,
		Why: errors.Unwrap(why).Error(), BeforeReplay: beforeReplay, key: of.Name,
	}
	if n := len(sv.lost); n > 0 && sv.lost[n-1].continuesWith(l, s, h) {
		sv.lost[n-1].Last = l.Last
		sv.lost[n-1].Entries += l.Entries
		return
	}
	sv.lost = append(sv.lost, l)
}

// continuesWith reports whether next, which is the block h of s, follows a range that was dropped from s.
func (l LostEntries) continuesWith(next LostEntries, s *keyspace.StreamValue, h streams.Held) bool {
	if l.Database != next.Database || l.key != next.key || l.BeforeReplay != next.BeforeReplay || !l.Last.Less(h.First) {
		return false
	}
	return len(s.PacksBetween(l.Last, h.First)) == 1 && s.Adjacent(streams.Held{First: l.Last}, h)
}

// unpack moves the block that begins at first into memory. After an error, the stream is unchanged.
func unpack(s *streams.Stream, first streams.ID) (err error) {
	defer streams.Catch(&err)
	s.Unpack(first)
	return nil
}
