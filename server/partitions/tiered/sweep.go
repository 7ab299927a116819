package tiered

import (
	"maps"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/storage/snapshot"
)

// snapshotRefs holds the packs that a partition's snapshots reference, by snapshot index. It covers only the snapshots that this
// process has written or restored.
type snapshotRefs struct {
	mu sync.Mutex
	by map[uint64]Names
}

func (r *snapshotRefs) note(index uint64, names Names) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.by[index] = names
}

func (r *snapshotRefs) of(index uint64) Names {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.by[index]
}

// kept returns the packs that the given snapshots reference. list is sorted newest first. known is false if any snapshot's packs are
// unknown.
func (r *snapshotRefs) kept(list []snapshot.Info) (all []Names, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known = true
	for _, info := range list {
		names, ok := r.by[info.Index]
		all, known = append(all, names), known && ok
	}
	if len(list) > 0 {
		maps.DeleteFunc(r.by, func(index uint64, _ Names) bool { return index < list[len(list)-1].Index })
	}
	return all, known
}

// Sweep deletes the packs that no restart can need. Apart from evict, nothing else deletes packs. It deletes nothing while a snapshot is
// damaged or has not been read by this process, or while packs are migrating between partitions. A concurrent snapshot references only
// packs that Sweep keeps: those of the previous snapshot, those created since, and those of a snapshot that a leader is about to send.
func (p *Packer) Sweep() error {
	var kept []Names
	newest, sure := map[uint32]uint64{}, true
	for _, r := range p.all() {
		list, intact := r.partition.Snapshots()
		newest[r.group] = newestIndex(list, intact)
		p.store.DropOffer(r.group, newest[r.group])
		names, known := r.named.kept(list)
		kept, sure = append(kept, names...), sure && known && intact
	}
	if !sure || p.o.Node.PacksInTransit() || p.store.Stored() == 0 && p.store.Stats().Files == 0 {
		return nil
	}
	return p.store.Sweep(kept, func(group uint32, index uint64) bool {
		upTo, exists := newest[group]
		return exists && index > upTo
	})
}

// evict frees that many bytes for the packs of the snapshots that leaders have offered, or deletes
// nothing. It deletes the packs that only the states to be replaced reference: the cluster has
// committed their deletion.
func (p *Packer) evict(bytes int64) error {
	var kept []Names
	newest := map[uint32]uint64{}
	for _, r := range p.all() {
		if index := p.store.offers.completeIndex(r.group); index > r.partition.Applied() {
			newest[r.group] = index
			continue
		}
		list, intact := r.partition.Snapshots()
		names, known := r.named.kept(list)
		if !known || !intact {
			return nil
		}
		kept = append(kept, names...)
		newest[r.group] = newestIndex(list, intact)
	}
	if p.o.Node.PacksInTransit() {
		return nil
	}
	return p.store.files.Evict(recordsOf(kept), func(k packs.Key) bool { return k.Index > newest[k.Group] || p.store.offers.name(k) }, bytes)
}

const (
	// Snapshots are due when they would allow deleting maxUnusedPacks bytes of unused packs, or 1/unusedPart of all packs.
	maxUnusedPacks = 1 << 30
	unusedPart     = 8
)

// unusedPacks is the size of the packs on disk that no stream uses, and the number of snapshots taken since that size last changed.
type unusedPacks struct {
	slack atomic.Int64 // usage.slack, as of the last rewrite pass: what only rewriting can free

	mu     sync.Mutex
	bytes  int64
	stored int64 // Store.Stored, which distinguishes successive rewrites of equal size
	tries  int
}

// SnapshotDue reports whether a snapshot of all partitions is due in order to delete unused packs, and counts that snapshot. The
// snapshot must free more space than it uses, unless tiered storage is disabled and no pack is in use.
func (p *Packer) SnapshotDue() bool {
	if !p.unpacks.Load() && p.Unused() < p.o.Node.Dataset() {
		return false
	}
	return p.SnapshotFrees(max(min(maxUnusedPacks, p.store.Stored()/unusedPart), p.o.Node.Dataset()))
}

// Unused returns the size of the packs that only snapshots still reference.
func (p *Packer) Unused() int64 {
	used := p.sums().PackSize
	if used > 0 {
		used += p.unused.slack.Load()
	}
	return max(p.store.Stored()-used, 0)
}

// SnapshotFrees is like SnapshotDue, but the snapshot must free only that many bytes, or all packs.
func (p *Packer) SnapshotFrees(bytes int64) bool {
	stored, unused := p.store.Stored(), p.Unused()
	if unused == 0 || unused < stored && unused < bytes {
		return false
	}
	p.unused.mu.Lock()
	defer p.unused.mu.Unlock()
	if p.unused.bytes != unused || p.unused.stored != stored {
		p.unused.bytes, p.unused.stored, p.unused.tries = unused, stored, 0
	}
	p.unused.tries++
	// No retained snapshot may reference the packs. One more is needed if an older snapshot's packs are unknown.
	return p.unused.tries <= snapshot.Retained+1
}
