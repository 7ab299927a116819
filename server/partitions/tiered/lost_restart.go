package tiered

import (
	"errors"
	"slices"
	"sync"

	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/storage/snapshot"
)

// A replay halts at a logged command that has read a pack before it was lost. So a loss is followed by
// a snapshot, unless the replay recreates the pack. A standalone node starts from its older snapshot if
// that recreates more.

var errRecreatable = errors.New("it references damaged cold entries that the log after the older snapshot recreates")

// replaysOwnLog reports whether the node has no source for its packs that a start could wait for.
func (s *Store) replaysOwnLog() bool {
	return !s.hasReplicas() && !(s.hasArchive() && s.archive.Follows())
}

// startsFromOlder reports whether a start may use the older snapshot, which has this index: its replay
// cannot meet a known loss of this replica.
func (r *Replica) startsFromOlder(index uint64) bool {
	return r.store.replaysOwnLog() && !slices.ContainsFunc(r.store.knownLost(), func(k packs.Key) bool {
		return k.Group == r.group && k.Index <= index
	})
}

// rebuilds returns a function that reports whether a restart would recreate a lost pack.
func (r *Replica) rebuilds() func(packs.Key) bool {
	list, _ := r.partition.Snapshots()
	from := newestIndex(list, true)
	if len(list) > 1 && r.startsFromOlder(list[1].Index) {
		from = list[1].Index
	}
	return func(k packs.Key) bool { return k.Group == r.group && k.Index > from }
}

// olderRecreates reports whether a start from the snapshot before index would recreate some of the packs.
func (r *Replica) olderRecreates(unreadable []packs.Key, index uint64) bool {
	if len(unreadable) == 0 {
		return false
	}
	list, _ := r.partition.Snapshots()
	older := slices.IndexFunc(list, func(s snapshot.Info) bool { return s.Index < index })
	return older >= 0 && r.startsFromOlder(list[older].Index) && slices.ContainsFunc(unreadable, func(k packs.Key) bool {
		return k.Group == r.group && k.Index > list[older].Index
	})
}

// lossSnapshots counts the snapshots since the losses have changed.
type lossSnapshots struct {
	mu      sync.Mutex // guards the fields below
	version uint64
	taken   int
}

// count returns the number of snapshots since the losses had this version.
func (l *lossSnapshots) count(version uint64) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.version != version {
		l.version, l.taken = version, 0
	}
	return l.taken
}

func (l *lossSnapshots) add(version uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.version == version {
		l.taken++
	}
}

// LogNeedsLostPacks reports whether a restart could fail until all partitions have a new snapshot.
func (p *Packer) LogNeedsLostPacks() bool {
	lost, version := p.store.damaged.losses()
	return len(lost) > 0 && p.lossSnapshots.count(version) == 0 && !p.rebuildsAll(lost)
}

// LossSnapshotDue returns nil unless lost packs call for a snapshot of all partitions: so that the node can
// restart, or to delete those that no stream uses. The caller must first wait for the log entries in
// flight, which may not declare the losses, and must call taken after a successful snapshot.
func (p *Packer) LossSnapshotDue() (taken func()) {
	lost, version := p.store.damaged.losses()
	if len(lost) == 0 {
		return nil
	}
	s := p.surveyed.Load()
	unused := s != nil && s.version == version && !s.usesLostPacks()
	// One snapshot may have been for the restart, and an older one's packs may be unknown.
	if !p.LogNeedsLostPacks() && !(unused && p.lossSnapshots.count(version) < snapshot.Retained+2) {
		return nil
	}
	return func() { p.lossSnapshots.add(version) }
}

func (p *Packer) rebuildsAll(lost map[*packs.Record]loss) bool {
	left := len(lost)
	for _, r := range p.all() {
		rebuilds := r.rebuilds()
		for record := range lost {
			if rebuilds(record.Key()) {
				left--
			}
		}
	}
	return left == 0
}
