package tiered

import (
	"bytes"
	"maps"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/streams"
)

// A damaged pack is lost while neither another node nor the archive provides a copy.

// declaration is the internal command that declares the lost packs. Its fields are nil if there are none.
type declaration struct {
	args   [][]byte
	parsed *commands.Losses
}

// Losses returns the internal command that declares the lost packs, or nil if there are none.
func (s *Store) Losses() [][]byte { return s.damaged.declare().args }

// Declared returns what that command declares, or nil.
func (s *Store) Declared() *commands.Losses { return s.damaged.declare().parsed }

func (s *damageSet) declare() *declaration {
	if cached := s.declaration.Load(); cached != nil {
		return cached
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []commands.Loss
	for r, l := range s.lost {
		k := r.Key()
		number := streams.PackNumber{Group: k.Group, Index: k.Index, Count: k.Count}
		ranges := l.entries
		if len(ranges) == 0 {
			ranges = []packs.Range{{From: r.Size(), To: r.Size()}}
		}
		for _, one := range ranges {
			all = append(all, commands.Loss{First: number, Last: number, From: one.From, To: one.To, IDs: l.ids})
		}
	}
	d := &declaration{args: commands.DeclareLosses(all)}
	if d.args != nil {
		d.parsed, _ = commands.ParseLosses(d.args[1:]) // it has only numbers
	}
	s.declaration.Store(d)
	return d
}

// hasCopies reports whether a damaged pack may be available elsewhere.
func (s *Store) hasCopies() bool { return s.hasReplicas() || s.hasArchive() }

// noteLost records which parts of a damaged pack are unreadable. If it cannot tell now, the next repair does.
func (s *Store) noteLost(r *packs.Record) {
	if !s.damaged.has(damage{pack: r}) {
		return
	}
	entries, err := r.DamagedRanges()
	_, idsErr := r.IDs()
	if err != nil || idsErr != nil && !packs.IsDamage(idsErr) {
		return
	}
	if s.damaged.setLost(r, loss{entries, idsErr != nil}) {
		s.cache.dropUnpinned(r) // no replay could repeat a rewrite that has read from the cache
	}
}

// knownLost returns the packs that this process or the previous one has found lost.
func (s *Store) knownLost() []packs.Key {
	var keys []packs.Key
	for k := range s.wasLost {
		if s.files.Find(k) == nil {
			keys = append(keys, k)
		}
	}
	for _, r := range s.lostRecords() {
		keys = append(keys, r.Key())
	}
	return keys
}

func (s *Store) lostRecords() []*packs.Record {
	s.damaged.mu.Lock()
	defer s.damaged.mu.Unlock()
	return slices.Collect(maps.Keys(s.damaged.lost))
}

// recheckLost forgets the lost packs that are readable again.
func (s *Store) recheckLost() {
	for _, r := range s.lostRecords() {
		if _, err := r.Copy(); err == nil {
			s.damaged.remove(damage{pack: r})
		}
	}
}

// lostKeysHeader begins the result of LostKeys, and holds its format version.
const lostKeysHeader = "MILLRACE LOST 1\n"

// LostKeys returns the encoded keys of the lost packs, for RecallLost after a restart, or nil for none.
func (s *Store) LostKeys() []byte {
	var all [][]byte
	for _, r := range s.lostRecords() {
		all = append(all, r.Key().Append(nil))
	}
	if all == nil {
		return nil
	}
	slices.SortFunc(all, bytes.Compare) // so that equal losses give equal bytes
	return append([]byte(lostKeysHeader), bytes.Join(all, nil)...)
}

// RecallLost marks the packs from LostKeys as lost if they are still unreadable, so that no command
// halts on them again. It must be called before the first Adopt. It ignores unknown formats.
func (s *Store) RecallLost(keys []byte) {
	keys, known := bytes.CutPrefix(keys, []byte(lostKeysHeader))
	if !known {
		return
	}
	for k, rest, ok := packs.CutKey(keys); ok; k, rest, ok = packs.CutKey(rest) {
		r := s.files.Find(k)
		if r == nil {
			s.wasLost[k] = true
		} else if _, err := s.copyOf(k); err != nil {
			s.noteLost(r)
		}
	}
}
