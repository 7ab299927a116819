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

// Losses returns the internal command that declares the lost packs, or nil if there are none.
func (s *Store) Losses() [][]byte {
	if cached := s.damaged.declaration.Load(); cached != nil {
		return *cached
	}
	s.damaged.mu.Lock()
	defer s.damaged.mu.Unlock()
	args := commands.DeclareLosses(slices.Collect(maps.Values(s.damaged.lost)))
	s.damaged.declaration.Store(&args)
	return args
}

// hasCopies reports whether a damaged pack may be available elsewhere.
func (s *Store) hasCopies() bool { return s.hasReplicas() || s.hasArchive() }

// noteLost records which parts of a damaged pack are unreadable.
func (s *Store) noteLost(r *packs.Record) {
	k := r.Key()
	number := streams.PackNumber{Group: k.Group, Index: k.Index, Count: k.Count}
	_, err := r.IDs()
	loss := commands.Loss{First: number, Last: number, IDs: err != nil}
	loss.From, loss.To = r.UnreadableRange()

	s.damaged.mu.Lock()
	defer s.damaged.mu.Unlock()
	if _, damaged := s.damaged.all[damage{pack: r}]; damaged {
		s.damaged.lost[r] = loss
		s.damaged.declaration.Store(nil)
	}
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
func (s *Store) LostKeys() (keys []byte) {
	for _, r := range s.lostRecords() {
		keys = r.Key().Append(keys)
	}
	if keys == nil {
		return nil
	}
	return append([]byte(lostKeysHeader), keys...)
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
