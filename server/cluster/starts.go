package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/storage/vfs"
)

const (
	startsFile   = "starts.json"
	startsFormat = 1
	// maxStarts is how many of its own starts a node records.
	maxStarts = 32
)

// start identifies one start of a node's process. Two processes on copies of one data directory may have the same start number, but
// each chooses its own random nonce, Mark.
type start struct {
	Start uint64 `json:"start"`
	Mark  uint64 `json:"mark,string"`
}

// starts is the persistent record of this node's recent starts, and of the last seen start of each other node. It lets nodes detect a
// data directory that was rolled back, or copied and started elsewhere, even if the original no longer runs. A node with such a
// directory has lost writes that it acknowledged.
type starts struct {
	fs  vfs.FS
	dir string

	mu   sync.Mutex       // guards the fields below, and the file
	own  []start          // oldest first; at most maxStarts
	last map[uint64]start // by node
}

// startsJSON is the format of starts.json.
type startsJSON struct {
	Format   int       `json:"format"`
	Own      []start   `json:"own"`
	Met      []metJSON `json:"met"`
	Checksum string    `json:"checksum,omitempty"`
}

type metJSON struct {
	ID string `json:"id"`
	start
}

func (j startsJSON) sum() string {
	j.Checksum = ""
	return checksum(j)
}

// openStarts loads starts.json and records the current start in it. A missing or corrupt file is treated as empty, and is not taken as
// evidence of a copied data directory.
func openStarts(fs vfs.FS, dir string, this start) (*starts, error) {
	s := &starts{fs: fs, dir: dir, last: make(map[uint64]start)}
	damaged := s.load()
	s.own = append(s.own, this)
	s.own = s.own[max(0, len(s.own)-maxStarts):]
	return s, errors.Join(damaged, s.saveLocked())
}

func (s *starts) load() error {
	b, err := readWhole(s.fs, s.dir, startsFile)
	if b == nil {
		return err
	}
	var j startsJSON
	err = json.Unmarshal(b, &j)
	if err == nil && (j.Format != startsFormat || j.Checksum != j.sum()) {
		err = fmt.Errorf("format %d, checksum %s", j.Format, j.Checksum)
	}
	if err != nil {
		return fmt.Errorf("%s is unreadable and will be rewritten: %w", startsFile, err)
	}
	s.own = j.Own
	for _, m := range j.Met {
		if id, err := meta.ParseID(m.ID); err == nil {
			s.last[id] = m.start
		}
	}
	return nil
}

// saveLocked writes the file.
func (s *starts) saveLocked() error {
	j := startsJSON{Format: startsFormat, Own: s.own, Met: []metJSON{}}
	for node, m := range s.last {
		j.Met = append(j.Met, metJSON{meta.FormatID(node), m})
	}
	slices.SortFunc(j.Met, func(a, b metJSON) int { return cmp.Compare(a.ID, b.ID) })
	j.Checksum = j.sum()
	return saveWhole(s.fs, s.dir, startsFile, j)
}

// met records the start of another node, and returns the previously recorded start.
func (s *starts) met(node uint64, at start) (before start, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before = s.last[node]
	if at.Start == 0 || at == before {
		return before, nil
	}
	s.last[node] = at
	return before, s.saveLocked()
}

// this returns the start of this process.
func (s *starts) this() start {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.own[len(s.own)-1]
}

// lacks reports whether met, a start of this node that another node has seen, is missing from the local record. It returns false for a
// start that is too old to check, as only the last maxStarts are kept.
func (s *starts) lacks(met start) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.IndexFunc(s.own, func(own start) bool { return own.Start == met.Start }); i >= 0 {
		return s.own[i].Mark != met.Mark
	}
	return met.Start > s.own[len(s.own)-1].Start
}

// compareStarts asks each newly connected node which start of this node it saw last, in order to detect a copied or rolled-back data
// directory. It runs until ctx ends.
func (c *Cluster) compareStarts(ctx context.Context) {
	var asking sync.WaitGroup
	defer asking.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case node := <-c.greet:
			asking.Go(func() { c.compareStart(ctx, node) })
		}
	}
}

// compareStart stops this process if the other node has seen a start of this node that is missing from the local record. It checks
// only before this node serves clients. Once this node serves, compareStart instead asks the other node to record the current start,
// so the start of a rejected process is never recorded.
func (c *Cluster) compareStart(ctx context.Context, node uint64) {
	var this start
	serves := c.ready.Load()
	if serves {
		this = c.starts.this()
	}
	met, err := lastBoot.Call(ctx, c.RPC, node, this)
	if err != nil {
		return // the other node is down
	}
	if !serves && c.starts.lacks(met) {
		c.o.Fatal(fmt.Errorf("node %s has seen a later start of this node than the data directory records, so the directory is outdated or a copy, "+
			"and is missing writes that this node has acknowledged since: %w", meta.FormatID(node), ErrCopied))
	}
}

// answerStart handles the lastBoot RPC: it records the caller's start, and returns the one recorded before.
func (c *Cluster) answerStart(_ context.Context, from mesh.Identity, at start) (start, error) {
	before, err := c.starts.met(from.Node, at)
	if err != nil {
		c.o.Logger.Warn("cannot record the start of a node", "code", "cluster-state-file-failed", "node", meta.FormatID(from.Node), "err", err)
	}
	return before, nil
}

// greetLater queues a node to be asked which start of this node it saw last; see compareStarts.
func (c *Cluster) greetLater(node uint64) {
	select {
	case c.greet <- node:
	default: // the queue is full, so skip the check with this node
	}
}
