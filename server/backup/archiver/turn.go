package archiver

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/backup/standby"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// report is a node's archiving status, as sent to other nodes. Times are sent as ages at the moment of the response. The caller
// subtracts them from the time of its request, so they err on the old side.
type report struct {
	Address, Chain string
	Takeovers      uint64
	Node           uint64
	Writes         bool
	Last           *chain.Head // the header of the last archive file; set only by the node that writes the archive
	Current, Well  time.Duration
	Leased         bool
	Lease, Within  time.Duration
	Trouble        string
	Oldest         time.Time
	BackedUp       uint64
	Audited        bool // Oldest and BackedUp were checked against the store, and may be lower than before
	Loss           stats.ArchiveLoss
}

func (j *job) report() report {
	j.mu.Lock()
	defer j.mu.Unlock()
	r := report{Address: j.Address, Chain: j.ID, Takeovers: j.takeovers, Node: j.o.Node, Writes: j.writes}
	if j.writes {
		r.Last, r.Current, r.Well = j.last, time.Since(j.current), time.Since(j.progressed)
		r.Trouble, r.Oldest, r.BackedUp = j.troubleLocked(), j.oldest, j.backedUp
		r.Audited, r.Loss = j.audited, j.loss
	}
	if l := j.o.Role.Lease(); l != nil {
		r.Leased, r.Lease, r.Within = true, l.Age(), l.Within
	}
	return r
}

func (j *job) troubleLocked() string {
	if j.writes {
		return cmp.Or(j.fileErr, j.sampleErr)
	}
	return j.remoteErr
}

// causeOf classifies an error text, which may come from another node.
func causeOf(trouble string) stats.ArchiveCause {
	switch {
	case strings.HasPrefix(trouble, errChainMissing.Error()):
		return stats.ChainMissing
	case strings.HasPrefix(trouble, errNoRecoveryPoint.Error()):
		return stats.NoRecoveryPoint
	}
	return stats.StoreFails
}

// plain returns an error's text on one line, without the ERR prefix.
func plain(err error) string {
	if err == nil {
		return ""
	}
	return strings.ReplaceAll(strings.TrimPrefix(err.Error(), "ERR "), "\n", "; ")
}

// tick samples the partitions' log positions if this node is the one that writes the archive.
func (j *job) tick(ctx context.Context, urgent bool) {
	if !j.takeTurn(ctx) {
		return
	}
	err := j.takeSample(ctx, urgent)
	j.mu.Lock()
	j.sampleErr, j.urgent = plain(err), j.urgent || urgent
	if err == nil && j.fileErr == "" && time.Since(j.current) < 2*sampleEvery { // an archive that is up to date counts as progress
		j.progressed = time.Now()
	}
	j.mu.Unlock()
	if ctx.Err() == nil {
		j.stalled.note(j, err, standby.StuckAfter/3) // do not log outages as short as an election
	}
	j.sampled.Notify()
}

// takeTurn polls the other nodes, and reports whether this node is the one that writes the archive. The writer keeps that duty as long
// as it makes progress. Otherwise the nodes try in turn.
func (j *job) takeTurn(ctx context.Context) bool {
	turn, of, asked := 0, 1, time.Now()
	var answers []rpc.Result[report]
	if m := j.o.Cluster; m != nil {
		turn, of = m.Turn()

		others := slices.DeleteFunc(m.UpNodes(), func(node uint64) bool { return node == j.o.Node })
		answers = getStatus.All(ctx, j.o.RPC, others, rpc.None{}) // the short timeout keeps a frozen node from delaying the samples
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	var writers []uint64
	for _, a := range answers {
		if r := &a.Value; r.Address == j.Address && r.Chain == j.ID && r.Takeovers == j.takeovers {
			j.mergeReportLocked(r, asked)
			if r.Writes {
				writers = append(writers, r.Node)
			}
		}
	}
	switch round := int(time.Since(j.progressed) / j.scaled(standby.StuckAfter, 2)); {
	case turn < 0:
		j.writes = false
	case round > 0:
		j.writes = round%of == turn
	case writers != nil:
		j.writes = j.writes && j.wroteLocked()
	default:
		j.writes = j.writes || turn == 0
	}
	return j.writes
}

// wroteLocked reports whether this node wrote the last archive file. If two nodes act as writer, only the one that wrote it continues.
func (j *job) wroteLocked() bool { return j.last != nil && j.last.Node == j.o.Disk.DataDir.Node().ID }

func (j *job) mergeReportLocked(r *report, asked time.Time) {
	if r.Leased {
		j.o.Role.Extend(standby.Lease{At: asked.Add(-r.Lease), Within: r.Within})
	}
	if !r.Writes {
		return
	}
	j.current, j.progressed = later(j.current, asked.Add(-r.Current)), later(j.progressed, asked.Add(-r.Well))
	j.remoteErr, j.oldest, j.backedUp = r.Trouble, cmp.Or(r.Oldest, j.oldest), max(j.backedUp, r.BackedUp)
	if r.Audited {
		j.oldest, j.backedUp = r.Oldest, r.BackedUp
	}
	if r.Loss.At.After(j.loss.At) {
		j.loss = r.Loss
	}
	if r.Last != nil {
		j.learnLocked(r.Last)
	}
}

// learnLocked records h as the last archive file, and drops the samples that it covers. The file must be known to match this cluster's
// log.
func (j *job) learnLocked(h *chain.Head) {
	if j.last != nil && h.Number <= j.last.Number {
		return
	}
	j.last, j.mayBegin = h, false
	ends := h.Ends()
	j.samples = slices.DeleteFunc(j.samples, func(s *sample) bool {
		if s.whole && h.Reached.At.Covers(s.At) {
			j.current = later(j.current, s.current)
			return true
		}
		return !s.At.Covers(ends) || !s.whole && ends.Covers(s.At)
	})
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// scaled returns d, or backup-log-within divided by part if that is shorter.
func (j *job) scaled(d time.Duration, part time.Duration) time.Duration {
	if limit := j.o.Role.Limit(); limit > 0 {
		return min(d, limit/part)
	}
	return d
}
