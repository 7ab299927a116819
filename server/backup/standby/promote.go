package standby

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/storage"
)

const (
	// votersWithin is how many archive files another node may lag and still become a voter at once in a promotion. Nodes that lag more
	// become voters when they have caught up.
	votersWithin = 8
	// othersWithin is how long a promotion waits for the other nodes to accept writes too.
	othersWithin = 5 * time.Second
	// repairWithin is how long a promotion waits for the repair of damaged cold entries.
	repairWithin = 15 * time.Second
	// leadWithin is how long a cluster may take to accept writes once it is allowed to.
	leadWithin = 30 * time.Second
)

const withoutArchive = "If the archive is permanently lost, --new-archive promotes this cluster without it, but does not fence the old primary"

// Promote makes the cluster the primary. It blocks until the cluster accepts writes, and returns a message that states the recovery
// point.
func (s *Standby) Promote(ctx context.Context, how commands.Promotion) (string, error) {
	if s.o.Cluster != nil {
		if _, err := s.o.Cluster.Current(ctx); err != nil {
			return "", fmt.Errorf("promotion requires a quorum of this cluster's nodes: %w", err)
		}
	}
	if err := s.awaitPacks(ctx); err != nil && !how.Force {
		return "", err
	}
	type outcome struct {
		text string
		wait time.Duration
		err  error
	}
	done := make(chan outcome, 1)
	task := func(running context.Context) {
		running, cancel := context.WithCancel(running)
		defer cancel()
		defer context.AfterFunc(ctx, cancel)()
		var o outcome
		s.overwritten.Store(nil)
		o.text, o.wait, o.err = s.promote(running, how)
		done <- o
	}
	select {
	case s.tasks <- task:
	case <-ctx.Done():
		return "", errors.New("timed out while the node was reading the archive: check its lag and try again")
	}
	o := <-done
	if o.err != nil {
		return "", o.err
	}
	ctx, cancel := context.WithTimeout(ctx, o.wait+leadWithin)
	defer cancel()
	if until(ctx, func() bool { return s.acceptsWrites() || s.overwritten.Load() != nil }) != nil {
		return "", errors.New("the cluster was promoted but does not accept writes yet: run millrace cluster status for the cause")
	}
	if why := s.overwritten.Load(); why != nil {
		return "", fmt.Errorf("not promoted: %w, so it is still running and this cluster remains a standby. Stop or demote that cluster and try again", *why)
	}
	soon, cancel := context.WithTimeout(ctx, othersWithin)
	defer cancel()
	_ = until(soon, func() bool { // best effort: a slow node must not delay the clients of the others
		return !slices.ContainsFunc(slices.Collect(maps.Values(s.askAll(soon))), func(p *progress) bool { return !p.Takes })
	})
	return o.text, nil
}

func replacedBy(cluster string) error {
	return fmt.Errorf("cluster %s has replaced this one. Keep the data directories: they may hold acknowledged writes that the other cluster lacks. "+
		"To make this cluster its standby, start the nodes with new data directories and --follow", cluster)
}

// awaitPacks returns an error if the node has cold entries that it can't read, and can't repair within a few seconds.
func (s *Standby) awaitPacks(ctx context.Context) error {
	if !s.o.Partitions.Follows() {
		return nil
	}
	packs := s.o.Packs
	packs.CheckFiles()
	ctx, cancel := context.WithTimeout(ctx, repairWithin)
	defer cancel()
	if until(ctx, func() bool { return packs.Stats().Damaged == 0 }) != nil {
		return errors.New("not promoted: this node is repairing damaged cold entries. Try again, or use another node. --force promotes without those entries")
	}
	return nil
}

func (s *Standby) acceptsWrites() bool {
	if s.o.Partitions.Follows() || s.o.Role.Refusal() != nil {
		return false
	}
	for _, pt := range s.o.Partitions.All() {
		if _, _, known := pt.Leader(); !known || pt.Sealed() {
			return false
		}
	}
	return true
}

// promote performs a promotion, on Run's goroutine. wait is how long the cluster must still wait before it accepts writes.
func (s *Standby) promote(ctx context.Context, how commands.Promotion) (text string, wait time.Duration, err error) {
	switch r := s.o.Role.Get(); {
	case r.Role == meta.Follows && !s.o.Partitions.Follows(), r.Role != meta.Follows && s.o.Partitions.Follows():
		return "", 0, errors.New("a role change is in progress on this node: try again")
	case how.NewArchive:
		return s.beginNewArchive(ctx, r)
	case r.Role == meta.Leads:
		return "", 0, errors.New("this cluster is already the primary")
	case r.Role == meta.Demotes:
		return "", 0, errors.New("this cluster is being demoted and has not archived the rest of its log yet. " + withoutArchive)
	case r.Role == meta.Replaced:
		return "", 0, fmt.Errorf("%w. --new-archive makes it a second primary instead", replacedBy(r.By))
	case !s.o.Live.Config().BackupLog:
		return "", 0, errors.New("backup-log is not enabled, but a promoted cluster must continue the archive: run CONFIG SET backup-log yes")
	}
	s.resumeIfRepaired(ctx)
	for ended := uint64(0); ctx.Err() == nil; {
		if err := s.readToEnd(ctx); err != nil {
			return "", 0, s.explainUnreadable(ctx, err)
		}
		h := s.last
		if s.isOurs(h) && h.Takeover.Count > s.o.Role.Get().Takeovers {
			return tookOver(h), time.Duration(h.Takeover.Wait) * time.Millisecond, nil
		}
		if !h.Demoted && !how.Force {
			if ended != 0 && h.Number > ended {
				return "", 0, fmt.Errorf("cluster %s is still writing to the archive: demote it first to avoid data loss. --force promotes anyway, and can lose its latest writes",
					h.Cluster)
			}
			ended = h.Number
			if s.age() < quietAfter(h) {
				syncx.Sleep(ctx, pollEvery/4)
				continue
			}
		}
		switch err := s.writeTakeover(ctx, h); {
		case errors.Is(err, archive.ErrMissing): // the next iteration reports it
			s.publish(ctx, s.scheduleReseed(err, s.next+1))
		case err != nil && !errors.Is(err, fs.ErrExist): // the next iteration reads the new file, whether this node or a faster one wrote it
			return "", 0, fmt.Errorf("the promotion may not have been recorded in the archive: %w. Try again", err)
		}
	}
	return "", 0, errors.New("timed out reading to the end of the archive: try again")
}

// explainUnreadable adds the consequences and the remedies to an error of readToEnd. It first tries
// to skip a lost file by restoring a backup, so that it never advises an avoidable loss.
func (s *Standby) explainUnreadable(ctx context.Context, cause error) error {
	if !s.lacksFile() {
		return fmt.Errorf("cannot read the archive to its end: %w. %s", cause, withoutArchive)
	}
	var err error
	for err == nil && s.diverged != nil { // each call tries one backup
		err = s.reseed(ctx, s.o.Role.Get().Chain)
	}
	switch {
	case err == nil:
		return fmt.Errorf("not promoted yet: %w. The node continues from a later backup: promote it when it has caught up", cause)
	case !s.applied, !errors.Is(err, s.diverged) && !errors.Is(err, backup.ErrDamaged):
		return fmt.Errorf("not promoted: %w, and no later backup could be restored: %w. %s", s.diverged, err, withoutArchive)
	}
	return fmt.Errorf("not promoted: %w. This cluster lacks the writes after %s. If you have a copy of the file, put it back and promote again. "+
		"Otherwise stop the old primary and run promote --new-archive, which loses those writes",
		s.diverged, overview.Timestamp(s.o.Role.Position().Moment.Time))
}

// age returns the age of the last archive file read. If the node saw the file appear, only the local clock is used; otherwise the
// file's timestamp counts too.
func (s *Standby) age() time.Duration {
	if s.watched {
		return time.Since(s.seen)
	}
	return max(time.Since(s.seen), time.Since(s.last.Time))
}

// readToEnd applies the archived log up to its end, or up to the file that records this cluster's promotion.
func (s *Standby) readToEnd(ctx context.Context) error {
	for s.last == nil || !s.isOurs(s.last) || s.last.Takeover.Count <= s.o.Role.Get().Takeovers {
		if s.diverged != nil || !s.applied {
			return errors.New(s.trouble)
		}
		err := s.readNext(ctx)
		if errors.Is(err, errEnd) {
			s.publish(ctx, nil)
			return nil
		}
		s.publish(ctx, err)
		if err != nil {
			return err
		}
	}
	return nil
}

func tookOver(h *chain.Head) string {
	if h.Takeover.Orderly {
		return "this cluster is now the primary, with all writes of the previous primary"
	}
	return "this cluster is now the primary, with all writes acknowledged before " + overview.Timestamp(h.Takeover.Has)
}

// writeTakeover appends the file that records this cluster's promotion to the archive, after the file last.
func (s *Standby) writeTakeover(ctx context.Context, last *chain.Head) error {
	if err := s.from.Probe(ctx); err != nil {
		return err
	}
	if err := s.from.Ended(ctx, last.Number+1); err != nil { // make sure that the next file number is unused because the archive ends here, not because a file was lost
		return err
	}
	if !last.Reached.At.Covers(s.stayingAt()) {
		return errors.New("this node's data is newer than the end of the archive")
	}
	if err := s.keepEncrypting(); err != nil {
		return err
	}
	c, node := s.o.Live.Config(), s.o.Role.dir.Node()
	h, term := last.Following(), s.newTerm()
	h.Version, h.Cluster, h.Node, h.Key, h.Packing = s.o.Program, node.ClusterID, node.ID, c.BackupKey, chain.Small
	h.Time, h.Within, h.Partitions = s.o.Partitions.Now().UTC(), max(last.Within, c.BackupLogWithin.Milliseconds()), nil
	h.Takeover = chain.Takeover{Count: last.Takeover.Count + 1, File: h.Number, Time: h.Time, Orderly: last.Demoted, Has: last.Reached.Time}
	if last.Idle() {
		h.Takeover.Has = last.Time
	}
	if !last.Demoted {
		h.Takeover.Wait = max(last.Within*3/2-time.Since(s.seen).Milliseconds(), 0)
	}
	own := s.published.Load()
	voters := s.voters(ctx, func(p *progress) bool { return p.Trouble == "" && p.File+votersWithin >= own.File })
	entries, at := map[uint32][]byte{}, chain.Positions{}
	for number, list := range s.takeover(term, voters) {
		at[number] = list[len(list)-1].Index
		h.Partitions = append(h.Partitions, chain.Stretch{Number: number, After: list[0].Index - 1, Last: at[number], Term: term})
		for _, e := range list {
			entries[number] = e.Append(entries[number])
		}
	}
	slices.SortFunc(h.Partitions, func(a, b chain.Stretch) int { return int(a.Number) - int(b.Number) })
	h.Reach(chain.Moment{Time: h.Time, At: at, Steps: last.Reached.Steps})
	_, err := s.from.Write(ctx, &h, entries)
	return err
}

// newTerm returns a term higher than any that this node has stored.
func (s *Standby) newTerm() uint64 {
	last := uint64(0)
	for _, pt := range s.o.Partitions.All() {
		last = max(last, pt.StoredTerm())
	}
	return replication.NewTerm(last, time.Now())
}

// beginNewArchive makes the cluster the primary of a new archive, without writing to the old one.
func (s *Standby) beginNewArchive(ctx context.Context, r Record) (text string, wait time.Duration, err error) {
	var taken *meta.TakeoverLayout
	text = "this cluster accepts writes"
	if r.Role == meta.Follows {
		own, at := s.published.Load(), s.o.Role.Position()
		if !s.applied {
			return "", 0, fmt.Errorf("this node has no usable data, so run the promotion on another node: %s", s.trouble)
		}
		for node, p := range s.others(ctx) {
			if p.Applied > own.Applied {
				return "", 0, fmt.Errorf("node %s has applied more of the archive than this node: run the promotion on that node", meta.FormatID(node))
			}
		}
		if err := s.keepEncrypting(); err != nil {
			return "", 0, err
		}
		voters := s.voters(ctx, func(p *progress) bool { return p.Applied == own.Applied })
		r.Takeovers, r.File, r.Start = max(r.Takeovers, at.Takeovers)+1, 0, &Start{Applied: sum(s.stayingAt()), Term: s.newTerm(), Voters: voters}
		text, taken = "this cluster is now the primary, with all writes acknowledged before "+overview.Timestamp(at.Moment.Time), s.taken(0)
	}
	_, id, _ := storage.NewIdentity() // it never fails
	r.Role, r.Chain, r.Within, r.By, r.At = meta.Leads, id, 0, "", time.Time{}
	if err := s.o.Role.Change(ctx, r, taken); err != nil {
		return "", 0, err
	}
	s.o.Logger.Warn("starting a new archive; a primary that still writes to the old archive is not fenced", "code", "standby-new-archive", "chain", id)
	return text + "; started new archive " + id, 0, nil
}
