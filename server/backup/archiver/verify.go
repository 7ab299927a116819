package archiver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/backup/standby"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/storage"
)

// errOver stops the current archiving job, because the cluster's role or archive ID has changed.
var errOver = errors.New("the cluster no longer writes to this chain")

// forkNews is the maximum age of a fork (a new archive begun by a copy of this cluster) that is still logged.
const forkNews = 24 * time.Hour

// checkTakeover reads the last archive file to check whether another cluster was promoted in place of this one.
func (j *job) checkTakeover(ctx context.Context) error {
	h, err := j.lastFile(ctx)
	if err != nil || h == nil {
		return err
	}
	return j.checkRole(ctx, h)
}

// find locates the last archive file, and verifies that it matches this cluster's log. This node may then append to the archive.
func (j *job) find(ctx context.Context) error {
	began := time.Now()
	j.found = time.Time{}
	h, err := j.lastFile(ctx)
	if err == nil && h != nil {
		err = j.checkRole(ctx, h)
		if err == nil {
			err = j.verify(ctx, h)
		}
	}
	if err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.found = began
	if h == nil || j.last != nil && h.Number == j.last.Number { // on some stores, another node's slow upload can overwrite the last file
		j.last = nil
	}
	if h != nil {
		h.Moments = nil
		j.learnLocked(h)
	}
	return nil
}

// lastFile returns the header of the last archive file, or nil if the archived log is empty or its last files are lost.
func (j *job) lastFile(ctx context.Context) (*chain.Head, error) {
	known := uint64(0)
	if last := j.head(); last != nil {
		known = last.Number
	} else if b, err := j.Newest(ctx, nil); err == nil {
		known = b.Log.File
	} else if !errors.Is(err, archive.ErrNone) {
		return nil, err
	}
	l, err := j.List(ctx, max(known, 1)-1)
	if err != nil {
		return nil, err
	}
	for _, fork := range l.Forks {
		if !slices.Contains(j.forks, fork.Chain) && (fork.At.IsZero() || time.Since(fork.At) < forkNews) {
			j.forks = append(j.forks, fork.Chain)
			j.o.Logger.Error("a copy of this cluster is running and has started its own chain: stop the one that should not run",
				"code", "archive-forked", "chain", j.ID, "other", fork.Chain)
			j.o.Note("found that a copy of this cluster has started chain "+fork.Chain, true)
		}
	}
	j.first = max(j.first, known+1)
	if l.Last == 0 {
		return nil, nil
	}
	return j.Head(ctx, l.Last)
}

// checkRole checks whether the file h records a demotion or promotion that ends this cluster's right to write the archive. If so, it
// changes the cluster's role and returns errOver.
func (j *job) checkRole(ctx context.Context, h *chain.Head) error {
	r, took := j.o.Role.Get(), h.Takeover
	if r.Chain != j.ID || r.Takeovers != j.takeovers || !r.Writes() {
		return errOver
	}
	demoted := h.Demoted && took.Count == r.Takeovers
	switch {
	case !demoted && took.Count <= r.Takeovers:
		return nil
	case r.Role == meta.Demotes && demoted:
		r.Role, r.File, r.Start = meta.Follows, h.Number, nil
	case r.Role == meta.Demotes && took.Orderly && took.Count == r.Takeovers+1:
		r.Role, r.File, r.Start = meta.Follows, took.File-1, nil
	default:
		r.Role, r.By, r.At = meta.Replaced, h.Cluster, later(took.Time, h.Time)
		if !demoted {
			r.At = took.Time
		}
	}
	return j.leave(ctx, r, h)
}

// leave switches the cluster to the role in r, which does not write the archive. h is the file that caused the switch. On success it
// returns errOver.
func (j *job) leave(ctx context.Context, r standby.Record, h *chain.Head) error {
	if err := j.change(ctx, r); err != nil {
		return err
	}
	if r.Role == meta.Replaced {
		j.o.Logger.Error("another cluster was promoted; this cluster is fenced and rejects writes: millrace log dump shows its unarchived writes",
			"code", "cluster-replaced", "by", r.By, "at", r.At, "file", cmp.Or(h.Takeover.File, h.Number))
		j.o.Note("replaced by cluster "+r.By, true)
	}
	return errOver
}

// verify checks that the partitions have the log entries with which a file ends. If not, a copy of this cluster is writing to the
// archive, and this cluster begins a new archive.
func (j *job) verify(ctx context.Context, h *chain.Head) error {
	if last := j.head(); last != nil && last.Hash == h.Hash {
		return nil
	}
	if h.Takeover.Count != j.takeovers || h.Cluster != j.o.Disk.DataDir.Node().ClusterID {
		// The file that recorded this cluster's promotion was overwritten, and the other cluster still accepts writes. Step down,
		// because continuing in a new archive would leave two primaries.
		r := j.o.Role.Get()
		r.Role, r.By, r.At = meta.Replaced, h.Cluster, h.Time
		return j.leave(ctx, r, h)
	}
	now, err := j.collect(ctx, "", 0)
	if err != nil {
		return err
	}
	for _, s := range h.Partitions {
		index, there := now.At[s.Number]
		if !there || s.Last == 0 {
			continue
		}
		if index < s.Last {
			return j.fork(ctx, h, fmt.Sprintf("partition %d ends at entry %d in the archive, but at %d on this cluster", s.Number, s.Last, index))
		}
		switch own, err := j.fetch(ctx, nil, entriesRequest{Of: replication.PartitionID(s.Number), After: s.Last, Upto: s.Last}); {
		case errors.Is(err, replication.ErrGone): // the entry was compacted and cannot be verified; usually the next file records a gap
		case err != nil:
			return err
		case own.Term != s.Term:
			return j.fork(ctx, h, fmt.Sprintf("entry %d of partition %d has term %d in the archive, but term %d on this cluster",
				s.Last, s.Number, s.Term, own.Term))
		}
	}
	return nil
}

func (j *job) fork(ctx context.Context, h *chain.Head, why string) error {
	r := j.o.Role.Get()
	if r.Chain != j.ID {
		return errOver
	}
	r.Role = meta.Leads
	_, r.Chain, _ = storage.NewIdentity()
	if r.Takeovers != j.takeovers {
		return errOver
	}
	if err := errors.Join(j.RecordFork(ctx, r.Chain), j.change(ctx, r)); err != nil {
		return err
	}
	j.o.Logger.Error("archive has entries that this cluster lacks, so its data directories are copies or outdated; starting a new chain and a backup",
		"code", "archive-forked", "file", h.Number, "why", why, "chain", r.Chain, "other", j.ID)
	j.o.Note("diverged from the archive and started chain "+r.Chain, true)
	return errOver
}
