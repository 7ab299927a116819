package groups

import (
	"cmp"
	"math"

	"github.com/millrace-io/millrace/streams"
)

// scarceErrors is how many bytes the errors and attempts of a group's finished jobs keep while memory is
// scarce. A small node may always be nearly full. The number is part of the replicated behavior.
const scarceErrors = 256 << 10

// RecordLimits is what decides, besides the policy, which records a group keeps.
type RecordLimits struct {
	Shards int // the number of groups that divide Policy.HistoryBytes: 1, except in a topic
	// TextsFirst drops results and errors before the records of their jobs. Release 0.9.0 does not.
	TextsFirst bool
	Scarce     bool // memory is nearly full; it needs TextsFirst
}

// dropOldestRecord drops one record: of a finished job if there is one, and an error or a progress only after all names.
func (g *Group) dropOldestRecord() {
	r := g.records
	if oldest, ok := r.oldest(); ok {
		g.dropFinished(oldest.id(1))
		r.names.delete(oldest.id(1))
	} else if id, ok := r.names.byID.seek(streams.MinID); ok {
		r.names.delete(id)
	} else {
		g.dropPendingDetail()
	}
}

func (g *Group) dropPendingDetail() {
	id, _ := g.records.ofPending.seek(streams.MinID)
	g.records.ofPending.delete(id)
	g.changed(id, id)
}

// freeRecords drops one item that exceeds the limit. Lists of attempts go first. The texts of finished jobs
// then keep half of the limit, and those of pending jobs a quarter, so that neither displaces all states.
func (g *Group) freeRecords(l RecordLimits) {
	r, limit := g.records, g.recordsLimit(l.Shards)
	results, errs := r.textsOf(JobDone), r.textsOf(JobDead)
	switch {
	case g.dropAttempts():
	case !l.TextsFirst:
		g.dropOldestRecord()
	case results.bytes+errs.bytes > limit/2 && results.byTime.rows+errs.byTime.rows > 1:
		g.dropOldestText(results.olderOf(errs))
	case r.ofPending.bytes > limit/4:
		g.dropPendingDetail()
	default:
		g.dropOldestRecord()
	}
}

// exceedsScarceLimit reports whether freeErrors has work.
func (r *records) exceedsScarceLimit(l RecordLimits) bool {
	return l.Scarce && r.textsOf(JobDead).bytes+r.attemptsOfFinished.bytes > scarceErrors
}

// freeErrors drops the attempts or the error of one finished job.
func (g *Group) freeErrors() {
	if r := g.records; r.attemptsOfFinished.bytes > 0 {
		g.dropAttempts()
	} else {
		g.dropOldestText(r.textsOf(JobDead))
	}
}

// In the methods below, shards is RecordLimits.Shards.

func (g *Group) recordsLimit(shards int) int64 {
	return cmp.Or(g.Policy().HistoryBytes, DefaultHistoryBytes) / int64(shards)
}

func (g *Group) recordsExceedLimit(shards int) bool { return g.records.size() > g.recordsLimit(shards) }

// MaxResult returns the size of the longest result that the history can hold.
func (g *Group) MaxResult(shards int) int64 {
	return max(g.recordsLimit(shards)-finishedBytes-detailBytes, 0)
}

// LimitRecords makes space for the records that were added since its last call. Call it after each command.
func (g *Group) LimitRecords(l RecordLimits) {
	r := g.records
	if r == nil {
		return
	}
	for before := r.size() - r.added; r.size() > before && g.recordsExceedLimit(l.Shards); {
		g.freeRecords(l)
	}
	r.added = 0
}

// MaxErrorsKept returns a number of new errors that exceeds what LimitRecords can keep. If a command records
// that many, LimitRecords drops all records of pending jobs with lower IDs.
func MaxErrorsKept(g *Group, shards int) int {
	limit := g.recordsLimit(shards)
	if g.records != nil {
		limit = max(limit, g.records.size())
	}
	return int(limit/detailBytes) + 1
}

// DropDetail removes the error, the attempts and the progress of a pending job.
func DropDetail(g *Group, id streams.ID) {
	if g.records != nil {
		g.records.ofPending.delete(id)
		g.records.attemptsOfPending.delete(id)
	}
}

// NextRecordExpiry returns when ExpireRecords will have work, in Unix ms, or 0 for never.
func (g *Group) NextRecordExpiry(l RecordLimits) int64 {
	switch r := g.records; {
	case r == nil:
	case g.recordsExceedLimit(l.Shards), r.exceedsScarceLimit(l):
		return 1
	case r.finished.rows > 0:
		oldest, _ := r.oldest()
		return min(g.expiryOf(oldest[0]), math.MaxInt64/2)
	}
	return 0
}

func (g *Group) expiryOf(column uint64) int64 {
	return saturatingAdd(max(g.records.time(column), 0), g.Policy().History)
}

// ExpireRecords drops at most limit records that are too old, or exceed a lowered Policy.HistoryBytes, and
// the errors that scarce memory cannot hold. It returns their number.
func (g *Group) ExpireRecords(now int64, l RecordLimits, limit int) (dropped int) {
	for ; dropped < limit; dropped++ {
		if at := g.NextRecordExpiry(l); at == 0 || at > now {
			break
		}
		switch {
		case g.recordsExceedLimit(l.Shards):
			g.freeRecords(l)
		case g.records.exceedsScarceLimit(l):
			g.freeErrors()
		default:
			g.dropOldestRecord()
		}
	}
	return dropped
}
