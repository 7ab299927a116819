package tiered

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/storage/packs"
)

// Before a leader sends a snapshot, it sends the follower an offer: the list of packs that the snapshot references. The follower
// fetches the missing ones, one file for each RPC from the leader. So the follower needs no goroutine for this, and stops when the
// leader does.

// offeredAtOnce is the maximum number of packs that one offerPacks RPC lists.
const offeredAtOnce = 8 << 10

var errNoOffer = errors.New("this node no longer has the list of packs for that snapshot")

// snapshotOf identifies a snapshot on another node.
type snapshotOf struct {
	node, index uint64
	group       uint32
}

// offer lists the packs referenced by a snapshot that a leader is about to send. Sweep does not delete them.
type offer struct {
	of       snapshotOf
	received uint64 // the number of packs listed by the leader so far, including duplicates
	sizes    map[packs.Key]int64
	left     []packs.Key // the packs that remain to be fetched
	missing  int64       // the total size of the packs in left
	complete bool        // the leader has listed all packs
	begun    bool        // fetching has started
}

// offers holds, for each Raft group, the pack list of the newest snapshot that a leader has announced.
type offers struct {
	mu sync.Mutex // guards the maps, and the values of by; acquired after the store's lock
	by map[uint32]*offer
	// fetching has a lock for each group, so that a new leader's call awaits that of the previous one.
	fetching map[uint32]syncx.Mutex
}

func (o *offers) fetchLock(group uint32) syncx.Mutex {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.fetching == nil {
		o.fetching = map[uint32]syncx.Mutex{}
	}
	if _, ok := o.fetching[group]; !ok {
		o.fetching[group] = syncx.NewMutex()
	}
	return o.fetching[group]
}

func (o *offers) name(k packs.Key) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, one := range o.by {
		if _, named := one.sizes[k]; named {
			return true
		}
	}
	return false
}

func (o *offers) missing() (bytes int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, one := range o.by {
		bytes += one.missing
	}
	return bytes
}

// completeIndex returns the index of a group's offered snapshot if all its packs are listed, or 0.
func (o *offers) completeIndex(group uint32) uint64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	if one := o.by[group]; one != nil && one.complete {
		return one.of.index
	}
	return 0
}

// change calls fn, under the lock, with the pack list of an announced snapshot. It returns errNoOffer if that snapshot is unknown.
func (o *offers) change(of snapshotOf, fn func(*offer) error) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if one := o.by[of.group]; one != nil && one.of == of {
		return fn(one)
	}
	return errNoOffer
}

func (o *offers) begin(of snapshotOf) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.by == nil {
		o.by = map[uint32]*offer{}
	}
	o.by[of.group] = &offer{of: of, sizes: map[packs.Key]int64{}}
}

// DropOffer forgets the pack list of the snapshot that a group's leader has announced, unless that snapshot is newer than the local
// one at index. The next Sweep must keep the local snapshot's packs.
func (s *Store) DropOffer(group uint32, index uint64) {
	s.offers.mu.Lock()
	defer s.offers.mu.Unlock()
	if one := s.offers.by[group]; one != nil && one.of.index <= index {
		delete(s.offers.by, group)
	}
}

// Supply blocks until a node has the packs of a snapshot, except those that no node can provide. If hurry is set, the node writes them
// without throttling.
func (s *Store) Supply(ctx context.Context, node uint64, group uint32, index uint64, names Names, hurry bool) error {
	for at := 0; at < len(names); at += offeredAtOnce {
		offer := offerRequest{Group: group, Index: index, Position: uint64(at)}
		for _, r := range names[at:min(at+offeredAtOnce, len(names))] {
			offer.Packs = append(offer.Packs, offeredPack{r.Key(), uint64(r.Size())})
		}
		if _, err := offerPacks.Call(ctx, s.peers, node, offer); err != nil {
			return err
		}
	}
	fetch := fetchRequest{Group: group, Index: index}
	if hurry {
		fetch.Hurry = 1
	}
	for {
		if response, err := fetchFile.Call(ctx, s.peers, node, fetch); err != nil || response.Left == 0 {
			return err
		}
	}
}

func (s *Store) handleOffer(_ context.Context, from mesh.Identity, q offerRequest) (rpc.None, error) {
	of := snapshotOf{node: from.Node, group: q.Group, index: q.Index}
	if q.Position == 0 {
		s.offers.begin(of)
	}
	var fresh []packs.Key
	err := s.offers.change(of, func(o *offer) error {
		if o.received != q.Position {
			return errNoOffer
		}
		for _, p := range q.Packs {
			if _, named := o.sizes[p.Key]; !named {
				o.sizes[p.Key], fresh = int64(p.Size), append(fresh, p.Key)
			}
		}
		o.received += uint64(len(q.Packs))
		return nil
	})
	// Look for the packs on disk only after they are in the offer, which protects them from Sweep. Otherwise a pack found here could
	// be deleted right afterwards.
	fresh = slices.DeleteFunc(fresh, func(k packs.Key) bool { return s.files.Find(k) != nil })
	return rpc.None{}, errors.Join(err, s.offers.change(of, func(o *offer) error {
		for _, k := range fresh {
			o.left, o.missing = append(o.left, k), o.missing+o.sizes[k]
		}
		return nil
	}))
}

// LimitFetches sets the function that returns the disk space available for fetched packs. It is safe for concurrent use.
func (s *Store) LimitFetches(space func() int64) { s.space.Store(&space) }

// checkSpace returns an error if the packs that remain to be fetched for a snapshot don't fit on the disk, even after an
// eviction.
func (s *Store) checkSpace(of snapshotOf) error {
	space := s.space.Load()
	if space == nil {
		return nil
	}
	var missing int64
	err := s.offers.change(of, func(o *offer) error {
		o.complete = true
		missing = o.missing
		return nil
	})
	available := (*space)()
	if err != nil || missing == 0 || missing <= available {
		return err
	}
	if p := s.packer.Load(); p != nil {
		if err := p.evict(missing - available); err != nil {
			return err
		}
	}
	if available := (*space)(); missing > available {
		return fmt.Errorf("the cold entries need %d bytes, but only %d are free beyond the space reserved for the log",
			missing, max(available, 0))
	}
	return nil
}

// handleFetchFile fetches one file's worth of the packs that an announced snapshot needs, and returns how many remain. It skips packs
// that no node has, which leaves the follower no worse off than the others.
func (s *Store) handleFetchFile(ctx context.Context, from mesh.Identity, q fetchRequest) (response fetchResponse, err error) {
	of := snapshotOf{node: from.Node, group: q.Group, index: q.Index}
	fetching := s.offers.fetchLock(q.Group)
	if err := fetching.LockContext(ctx); err != nil {
		return response, err
	}
	defer fetching.Unlock()

	var keys []packs.Key
	if err := s.checkSpace(of); err != nil {
		return response, err
	}
	err = s.offers.change(of, func(o *offer) error {
		keys = o.left
		if len(keys) > 0 && !o.begun {
			s.logger.Info("fetching cold entries for the leader's snapshot", "packs", len(keys), "bytes", o.missing)
		}
		o.begun = true
		return nil
	})
	if len(keys) == 0 {
		return response, err
	}
	if q.Hurry > 0 {
		defer s.pacer.Hurry(pacer.PackFetches)()
	}
	arrived := 0 // since the offer, through a previous leader
	for arrived < len(keys) && s.files.Find(keys[arrived]) != nil {
		arrived++
	}
	tried, _, err := s.fetchIntoFile(ctx, keys[arrived:], of.node, packs.Pace{Job: pacer.PackFetches})
	tried += arrived
	if err != nil && ctx.Err() == nil {
		s.logger.Error("cannot write cold entries fetched from another node to disk", "code", "pack-write-failed", "err", err)
	}
	gone := s.offers.change(of, func(o *offer) error {
		if slices.Equal(o.left, keys) { // record the progress, unless the leader has repeated the call or announced a snapshot again meanwhile
			for _, k := range o.left[:tried] {
				o.missing -= o.sizes[k]
			}
			o.left = o.left[tried:]
		}
		response.Left = uint64(len(o.left))
		return nil
	})
	return response, errors.Join(err, gone)
}
