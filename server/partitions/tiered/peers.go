package tiered

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/storage/packs"
)

// Peers lists the other nodes, which may have the same packs.
type Peers interface {
	// Reachable returns the nodes that may respond now.
	Reachable() []uint64
}

const (
	// pieceBytes is the maximum number of a pack's bytes in one RPC response, so that other RPCs between two nodes can interleave with
	// the transfer.
	pieceBytes = 512 << 10
	// fetchedAtOnce is the number of concurrent fetches. fileFetchTime limits the time spent on one file, and thus the work that an
	// interruption loses.
	fetchedAtOnce = 4
	fileFetchTime = 2 * time.Second
	// servedAtOnce limits the concurrent disk reads for other nodes. Reads that hang would otherwise use
	// up the calls that a link allows.
	servedAtOnce = 16
)

var (
	errNowhere = errors.New("no reachable node has a copy")
)

// AddFallback makes the store read missing packs from the store of another data directory. It must be called before Adopt.
func (s *Store) AddFallback(other *Store) {
	if !slices.Contains(s.fallbacks, other) {
		s.fallbacks = append(s.fallbacks, other)
	}
}

// hasReplicas reports whether other nodes or data directories may have the same packs.
func (s *Store) hasReplicas() bool { return s.others != nil || s.fallbacks != nil }

// Join lets the store exchange packs with the other nodes of a cluster. It must be called before the first Adopt.
func (s *Store) Join(peers *rpc.Peers, others Peers) {
	s.peers, s.others = peers, others
	s.serving = make(chan struct{}, servedAtOnce)
	readPack.Handle(peers, s.handleReadPack)
	offerPacks.Handle(peers, s.handleOffer)
	prefetchPacks.Handle(peers, s.handlePrefetch)
	damagedRanges.Handle(peers, s.handleDamagedRanges)
	fetchFile.Handle(peers, s.handleFetchFile)
	listStep.handle(s)
	dropStep.handle(s)
	salvageStep.handle(s)
}

// served caches a pack that is sent in several pieces, so that it is read only once.
type served struct {
	key   packs.Key
	bytes []byte
}

// copyOf reads a pack from this store's files.
func (s *Store) copyOf(k packs.Key) (packs.Copy, error) {
	r := s.files.Find(k)
	if r == nil {
		return packs.Copy{}, packs.ErrMissing
	}
	c, err := r.Copy()
	s.noteFailed(r, err)
	return c, err
}

// copyForPeer is like copyOf, within the limit of servedAtOnce.
func (s *Store) copyForPeer(ctx context.Context, k packs.Key) (packs.Copy, error) {
	select {
	case s.serving <- struct{}{}:
		defer func() { <-s.serving }()
		return s.copyOf(k)
	case <-ctx.Done():
		return packs.Copy{}, ctx.Err()
	}
}

func (s *Store) handleReadPack(ctx context.Context, _ mesh.Identity, q packRequest) (packPiece, error) {
	whole := s.piece.Load()
	if whole == nil || whole.key != q.Key {
		c, err := s.copyForPeer(ctx, q.Key)
		if err != nil {
			return packPiece{}, err
		}
		whole = &served{q.Key, c.Bytes()}
	}
	rest := whole.bytes[min(q.Offset, uint64(len(whole.bytes))):]
	if len(rest) > pieceBytes {
		rest = rest[:pieceBytes]
		s.piece.Store(whole)
	} else {
		s.piece.CompareAndSwap(whole, nil)
	}
	return packPiece{uint64(len(whole.bytes)), rest}, nil
}

// fetch returns a pack from the first source that has it. It tries the fallback stores, then the other nodes, and
// finally the archive.
func (s *Store) fetch(ctx context.Context, k packs.Key, first uint64) (packs.Copy, error) {
	for _, other := range s.fallbacks {
		if c, err := other.copyOf(k); err == nil {
			return c, nil
		}
	}
	for _, node := range s.sources(first) {
		c, err := s.fetchFrom(ctx, node, k)
		if err == nil {
			s.lastSource.Store(node)
			return c, nil
		}
		s.logger.Debug("cannot fetch pack from node", "node", fmt.Sprintf("%016x", node), "err", err)
	}
	if !s.hasArchive() {
		return packs.Copy{}, errNowhere
	}
	c, err := s.fetchArchived(ctx, k)
	if err != nil {
		return c, fmt.Errorf("%w, nor does the archive: %w", errNowhere, err)
	}
	return c, nil
}

// sources returns the nodes to ask for a pack, beginning with first. If that is 0, it begins with the
// node that sent the last pack, so that a node whose reads hang does not cost a timeout for each pack.
func (s *Store) sources(first uint64) []uint64 {
	nodes := slices.Sorted(slices.Values(s.reachable()))
	if last := s.lastSource.Load(); first == 0 && slices.Contains(nodes, last) {
		first = last
	}
	if first == 0 {
		return nodes
	}
	return slices.Insert(slices.DeleteFunc(nodes, func(node uint64) bool { return node == first }), 0, first)
}

func (s *Store) fetchFrom(ctx context.Context, node uint64, k packs.Key) (packs.Copy, error) {
	for b := []byte(nil); ; {
		piece, err := readPack.Call(ctx, s.peers, node, packRequest{k, uint64(len(b))})
		if err != nil {
			return packs.Copy{}, err
		}
		s.fetched.Add(uint64(len(piece.Bytes)))
		b = append(b, piece.Bytes...)
		if uint64(len(b)) >= piece.Length || len(piece.Bytes) == 0 {
			return packs.ParseCopy(k, b)
		}
	}
}

// fetchIntoFile fetches a prefix of keys into one new file. It returns how many packs it tried, and how many of them were found
// nowhere.
func (s *Store) fetchIntoFile(ctx context.Context, keys []packs.Key, first uint64, pace packs.Pace) (tried, nowhere int, err error) {
	f := newFile{store: s, pace: pace}
	for began := time.Now(); tried < len(keys) && !f.full() && time.Since(began) < fileFetchTime; {
		next := keys[tried:min(tried+fetchedAtOnce, len(keys))]
		copies := syncx.Map(next, func(k packs.Key) *packs.Copy {
			c, err := s.fetch(ctx, k, first)
			if err != nil {
				return nil
			}
			return &c
		})
		if ctx.Err() != nil {
			break
		}
		for _, c := range copies {
			if c == nil {
				nowhere++
			} else if err := f.addCopy(*c); err != nil {
				return 0, 0, err
			}
		}
		tried += len(next)
	}
	if err := f.commit(); err != nil {
		return 0, 0, err
	}
	return tried, nowhere, ctx.Err()
}
