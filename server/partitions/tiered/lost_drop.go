package tiered

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/storage/packs"
)

// salvageWithin is how long a deletion waits for the leaders to move the intact blocks out of the lost packs.
const salvageWithin = 30 * time.Second

var (
	errLossesChanged = errors.New("the lost entries have changed since they were listed: run the command again")
	errLossesRemain  = errors.New("some lost entries remain, because their streams have changed or more damage was found: run the command again")
	errNotSalvaged   = errors.New("the lost entries are deleted, but backups fail until the rest of their packs is rewritten: " +
		"check millrace health for a full disk or a missing leader")
)

// verifyAll reads all pack files, and waits until each damaged pack is repaired or lost, for at most salvageWithin.
func (p *Packer) verifyAll(ctx context.Context) error {
	s := p.store
	s.Verify(func(packs.File) bool { return ctx.Err() == nil })
	for _, d := range s.damaged.list() {
		if d.pack != nil {
			continue
		}
		for _, r := range s.files.Unreadable(d.file) { // Verify cannot name the packs of a truncated or deleted file
			s.damaged.add(damage{pack: r})
		}
	}
	waiting, cancel := context.WithTimeout(ctx, salvageWithin)
	defer cancel()
	_ = syncx.Until(waiting, pollBusy, func() bool { // a pack that is still being repaired is not lost
		lost, _ := s.damaged.losses()
		return !slices.ContainsFunc(s.damaged.list(), func(d damage) bool {
			_, known := lost[d.pack]
			return d.pack != nil && !known
		})
	})
	return ctx.Err()
}

// listOwn verifies the known losses, and lists the lost entries of each replica that serves clients.
func (p *Packer) listOwn(ctx context.Context, q listRequest) (all []groupLosses, err error) {
	if q.Verify {
		if err := p.verifyAll(ctx); err != nil {
			return nil, err
		}
	}
	s := p.verifiedSurvey()
	for _, r := range p.all() {
		if r.partition.Serving() {
			all = append(all, groupLosses{r.group, s.of(r.group).list()})
		}
	}
	return all, nil
}

func (p *Packer) verifiedSurvey() *survey {
	p.store.CheckFiles()
	p.store.recheckLost()
	return p.survey()
}

// dropOwn deletes the entries that listOwn has listed under some digests. It first makes sure that
// neither the archive nor any of the other nodes has them.
func (p *Packer) dropOwn(ctx context.Context, q dropRequest) (none rpc.None, err error) {
	all := p.verifiedSurvey()
	var runs []lostRun
	for group, digest := range q.Digests {
		s := all.of(group)
		if s.list().Digest != digest {
			return none, errLossesChanged
		}
		for record, blocks := range s.blocks {
			if err := p.store.confirmLost(ctx, record.Key(), blocks, q.Others); err != nil {
				return none, err
			}
		}
		runs = append(runs, s.runs...)
	}
	if q.DryRun {
		return none, nil
	}
	if err := p.drop(ctx, runs); err != nil {
		return none, err
	}
	dropped := (&survey{runs: runs}).list()
	p.o.Logger.Warn("lost entries were deleted on request", "code", "pack-entries-dropped", "entries", dropped.Entries, "ranges", len(runs))
	return none, nil
}

func (p *Packer) drop(ctx context.Context, runs []lostRun) error {
	ranges := map[*Replica][]commands.PackRange{}
	for _, run := range runs {
		ranges[run.replica] = append(ranges[run.replica], run.PackRange)
	}
	for r, all := range ranges {
		// A level that was just raised takes effect with one entry, and only later ones declare the losses.
		if err := r.partition.Propose(ctx, &replication.Request{Args: commands.DropLost()}); err != nil {
			return err
		}
		for some := range slices.Chunk(all, commands.MaxPackRanges) {
			if err := r.partition.Propose(ctx, &replication.Request{Args: commands.DropLost(some...)}); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitSalvage blocks until no stream uses a lost pack. The replicas may have yet to apply a deletion.
func (p *Packer) awaitSalvage(ctx context.Context, _ rpc.None) (none rpc.None, err error) {
	ctx, cancel := context.WithTimeout(ctx, salvageWithin)
	defer cancel()
	for pause := pollBusy; ; pause = min(2*pause, pollSeldom) {
		s := p.survey()
		if !s.usesLostPacks() {
			return none, nil
		}
		p.salvage(ctx, s)
		switch {
		case syncx.Sleep(ctx, pause):
		case len(s.runs) > 0:
			return none, errLossesRemain
		default:
			return none, errNotSalvaged
		}
	}
}

// confirmLost returns an error unless some blocks of a pack are known to have no copy.
func (s *Store) confirmLost(ctx context.Context, k packs.Key, blocks []packs.Range, others []uint64) error {
	for _, node := range others {
		reply, err := damagedRanges.Call(ctx, s.peers, node, k)
		if err != nil {
			return fmt.Errorf("node %s may have a copy, but cannot be asked (%w): start it, or remove it from the cluster", commands.NodeID(node), err)
		}
		var damaged []packs.Range
		for _, r := range reply.Ranges {
			damaged = append(damaged, packs.Range{From: int64(r.From), To: int64(r.To)})
		}
		if slices.ContainsFunc(blocks, func(b packs.Range) bool { return !overlaps(damaged, b) }) {
			return fmt.Errorf("node %s can read some of the entries: wait for the repair; if its copy is damaged elsewhere, "+
				"stop all nodes and run millrace recover with all their data directories", commands.NodeID(node))
		}
	}
	if !s.hasArchive() {
		return nil
	}
	_, err := s.fetchArchived(ctx, k)
	if err == nil {
		return errors.New("the archive has a copy: wait for the repair")
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = s.archive.Check(ctx)
	}
	if err != nil {
		return fmt.Errorf("the archive may have a copy, but cannot be read (%w): make it available, or set backup-log to no if it is gone for good", err)
	}
	return nil
}

func (s *Store) handleDamagedRanges(_ context.Context, _ mesh.Identity, k packs.Key) (reply damageResponse, err error) {
	if err := s.Flush(); err != nil { // the pack may be only in memory
		return reply, err
	}
	damaged := []packs.Range{{To: math.MaxInt64}}
	if r := s.files.Find(k); r != nil {
		damaged, err = r.DamagedRanges()
	}
	for _, r := range damaged {
		reply.Ranges = append(reply.Ranges, damagedRange{uint64(r.From), uint64(r.To)})
	}
	return reply, err
}
