package archiver

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

const (
	// finishWithin is how long a stop waits for the archive.
	finishWithin = 20 * time.Second
	// finishEvery is the time between a stopping node's requests for the next file.
	finishEvery = 250 * time.Millisecond
)

var (
	errBehind   = errors.New("timed out")
	errNoBackup = errors.New("the archive has no backup yet from which the log can be replayed")
	errNoQuorum = errors.New("too few nodes are running to reach a recovery point")
)

// Finish blocks until the archive has a recovery point with everything that this node has applied. It
// logs an error if that fails within finishWithin. A node calls it when it stops, after its last client
// has gone, while Run is still running.
func (a *Archiver) Finish(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, finishWithin)
	defer cancel()
	if err := a.awaitArchived(ctx); err != nil {
		a.o.Logger.Error("stopping with writes that are not archived: keep the data directory, from which the next start archives them",
			"code", "archive-incomplete", "err", cmp.Or(a.Stats().Trouble, err.Error()))
	}
}

func (a *Archiver) awaitArchived(ctx context.Context) error {
	applied := chain.Positions{}
	for _, pt := range a.o.Partitions.All() {
		if at := pt.Position(); at.Slots != (hashslot.Assignment{}) { // as in collect
			applied[uint32(pt.ID)] = at.Index
		}
	}
	for a.wanted() {
		err := errBehind
		if j := a.job.Load(); j != nil {
			err = j.checkArchived(ctx, applied)
		} else if idle := a.idle.Load(); idle != nil {
			return errors.New(idle.Text)
		}
		if err == nil || errors.Is(err, errNoQuorum) {
			return err
		}
		a.Flush()
		if a.o.Cluster != nil {
			flush.All(ctx, a.o.RPC, a.o.Cluster.UpNodes(), rpc.None{}) // repeated on failure
		}
		if !syncx.Sleep(ctx, finishEvery) {
			return err
		}
	}
	return nil
}

// checkArchived returns an error unless a restore from the archive would include the given positions.
func (j *job) checkArchived(ctx context.Context, applied chain.Positions) error {
	covers := func(h *chain.Head) bool { return h != nil && len(h.Reached.At) > 0 && h.Reached.At.Covers(applied) }
	j.mu.Lock()
	last, pending, backedUp := j.last, j.writes && len(j.samples) > 0, j.backedUp
	j.mu.Unlock()
	alone := j.o.Cluster == nil || len(j.o.Cluster.UpNodes()) <= 1
	minority := j.o.Cluster != nil && 2*len(j.o.Cluster.UpNodes()) <= len(j.o.Cluster.State().Nodes())
	switch {
	case covers(last) && alone && !minority && backedUp < last.Since: // no other node can make the backup
		if _, err := j.newestUsable(ctx, last.Since); errors.Is(err, archive.ErrNone) {
			return errNoBackup
		}
		return nil
	case covers(last):
		return nil
	case !minority || pending:
		return errBehind
	}
	// The writer may have stopped before this node learned of its last file.
	if last != nil {
		if files, err := j.List(ctx, last.Number-1); err == nil && files.Last > last.Number {
			if h, err := j.Head(ctx, files.Last); err == nil && covers(h) {
				return nil
			}
		}
	}
	if alone && j.o.Cluster.Leaders()[j.o.Node] == nil {
		return errNoQuorum
	}
	return errBehind
}
