package tiered

import (
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/streams"
)

const (
	// surveyShare limits the surveys, which visit every key, to that part of the time.
	surveyShare = 20
	// maxShownRanges is how many lost ranges the statistics include.
	maxShownRanges = 100
)

// survey relates the lost packs to the entries of the streams.
type survey struct {
	version uint64 // of the store's losses
	runs    []lostRun
	entries uint64
	// blocks has the unreadable blocks that streams use.
	blocks map[*packs.Record][]packs.Range
	// salvage has the intact blocks of the lost packs that have no such block. Backups copy whole packs, so
	// these must move.
	salvage map[*Replica][]plannedRange
}

// lostRun is a run of a stream's consecutive blocks that are unreadable.
type lostRun struct {
	commands.PackRange
	replica   *Replica
	records   []*packs.Record // the pack of each block
	entries   uint64
	inLog     bool // see Replica.rebuilds
	compacted bool
}

func (s *survey) usesLostPacks() bool { return len(s.runs) > 0 || len(s.salvage) > 0 }

// of returns the runs and blocks of one Raft group.
func (s *survey) of(group uint32) *survey {
	part := &survey{blocks: map[*packs.Record][]packs.Range{}}
	for _, run := range s.runs {
		if run.replica.group != group {
			continue
		}
		part.runs = append(part.runs, run)
		for _, record := range run.records {
			part.blocks[record] = s.blocks[record]
		}
	}
	return part
}

func (s *survey) list() stats.LostList { return stats.NewLostList(s.ranges(len(s.runs))) }

// ranges describes up to limit runs.
func (s *survey) ranges(limit int) (all []stats.LostRange) {
	for _, run := range s.runs[:min(limit, len(s.runs))] {
		r := stats.LostRange{
			Database: run.DB, Stream: display.Text(topic.NameOf(run.Name)),
			First: run.From.String(), Last: run.To.String(), Entries: run.entries, InLog: run.inLog, Compacted: run.compacted,
		}
		if string(r.Stream) != run.Name {
			shard, _ := topic.ParseShardKey([]byte(run.Name))
			r.Shard = &shard
		}
		all = append(all, r)
	}
	return all
}

// recordOf returns the record of a block's pack, or nil if it is still in memory.
func recordOf(h streams.Held) *packs.Record {
	at, _ := h.Place().(location)
	return at.record
}

func rangeOf(h streams.Held) packs.Range { return packs.Range{From: h.Start, To: h.Start + h.Occupied} }

func overlaps(damaged []packs.Range, block packs.Range) bool {
	return slices.ContainsFunc(damaged, func(r packs.Range) bool { return block.From < r.To && r.From < block.To })
}

// survey finds the entries that are lost, and publishes the result.
func (p *Packer) survey() *survey {
	s := &survey{blocks: map[*packs.Record][]packs.Range{}, salvage: map[*Replica][]plannedRange{}}
	lost, version := p.store.damaged.losses()
	s.version = version
	views := map[*Replica]*keyspace.View{}
	for _, r := range p.all() {
		if len(lost) > 0 && r.Sums().Packs > 0 {
			views[r] = r.idleView().State()
			s.addRuns(r, views[r], lost)
		}
	}
	salvageable := func(h streams.Held) bool {
		_, isLost := lost[recordOf(h)]
		return isLost && s.blocks[recordOf(h)] == nil
	}
	for r, v := range views {
		if plan := planRuns(v, maxPlanned, 1, commands.MaxPackRanges, maxMerged, salvageable); len(plan) > 0 {
			s.salvage[r] = plan
		}
	}
	p.surveyed.Store(s)
	return s
}

// idleView returns a view without queuing for the lock. A command that finds damage may hold that
// for a minute, while it waits for a copy.
func (r *Replica) idleView() *commands.View {
	for pause := 10 * time.Microsecond; ; pause = min(2*pause, time.Millisecond) {
		if v := r.partition.TryCommands(); v != nil {
			return v
		}
		time.Sleep(pause)
	}
}

func (s *survey) addRuns(r *Replica, v *keyspace.View, lost map[*packs.Record]loss) {
	rebuilds := r.rebuilds()
	var previous streams.Held // the last block, if that is lost
	v.EachPack(func(name keyspace.StreamName, h streams.Held) bool {
		record := recordOf(h)
		if !overlaps(lost[record].entries, rangeOf(h)) {
			previous = streams.Held{}
			return true
		}
		stream := streamIn(v, name)
		run := lostRun{
			PackRange: commands.PackRange{StreamName: name, From: h.FirstLive, To: h.LastLive}, replica: r, entries: h.Entries,
			records: []*packs.Record{record}, inLog: rebuilds(record.Key()), compacted: stream.Index() != nil && stream.Index().Compacts,
		}
		s.blocks[record] = append(s.blocks[record], rangeOf(h))
		s.entries += h.Entries
		if last := len(s.runs) - 1; previous.Pack != nil && s.runs[last].continuesWith(run) && stream.Adjacent(previous, h) {
			s.runs[last].To = run.To
			s.runs[last].records = append(s.runs[last].records, record)
			s.runs[last].entries += run.entries
		} else {
			s.runs = append(s.runs, run)
		}
		previous = h
		return true
	})
}

func (r lostRun) continuesWith(next lostRun) bool {
	return r.StreamName == next.StreamName && r.inLog == next.inLog
}

// streamIn returns a stream whose blocks the view has listed.
func streamIn(v *keyspace.View, name keyspace.StreamName) *keyspace.StreamValue {
	k, _ := v.DB(name.DB).Get([]byte(name.Name), 0)
	s, _ := k.Stream()
	return s
}

// trackLosses keeps the survey current, and salvages intact blocks, until ctx ends.
func (p *Packer) trackLosses(ctx context.Context) {
	for {
		var again <-chan time.Time
		began := time.Now()
		s := p.survey()
		if s.usesLostPacks() {
			again = time.After(max(pollSeldom, surveyShare*time.Since(began)))
		}
		p.salvage(ctx, s)
		select {
		case <-ctx.Done():
			return
		case <-p.store.damaged.changed:
		case <-again:
		}
	}
}

// salvage moves the intact blocks of a survey to new packs, in the partitions that this node leads.
func (p *Packer) salvage(ctx context.Context, s *survey) {
	w := &rewriter{Packer: p}
	for r, plan := range s.salvage {
		for len(plan) > 0 && r.partition.Leads() && ctx.Err() == nil && plan[0].bytes <= p.o.Node.CopySpace().Rewrite {
			plan = w.rewriteAtOnce(ctx, r, plan)
		}
	}
}
