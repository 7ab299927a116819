package groups

import (
	"cmp"
	"math"
	"slices"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// DefaultHistoryBytes limits a group's records if Policy.HistoryBytes is 0.
const DefaultHistoryBytes = 64 << 20

// What records count against their limit, in addition to their texts. These numbers are part of the replicated behavior.
const (
	finishedBytes = 32
	detailBytes   = 160
)

// The columns of records.finished after the ID.
const (
	finishedTime = 2 + iota
	finishedState
	finishedAttempts
	finishedOwner
)

// records holds what a work queue knows about its jobs beyond the PEL. Only aborted affects deliveries.
type records struct {
	aborted  table               // the IDs of the jobs that were canceled in flight
	finished table               // ID -> time, state, attempts, consumer
	started  table               // ID -> time, type: the last attempts of pending and finished jobs (starts.go)
	byTime   [JobCancelled]table // time, ID: the finished jobs of each state; see byTimeOf
	// offset is added to the times in the tables, so that Shift need not visit them.
	offset int64
	// highest is an upper bound of the IDs in finished.
	highest streams.ID

	ofPending, ofFinished details
	names                 JobNames
	// The texts of these details are lists of attempts (attempts.go).
	attemptsOfPending, attemptsOfFinished details

	added int64 // bytes added since the last LimitRecords
}

// detail is the part of a record that most jobs lack. It is immutable.
type detail struct {
	id       streams.ID
	err      string
	text     string // the progress of a pending job, the result of a finished one, a name, or droppedResult
	hasText  bool
	attempts int64 // of a pending job whose delivery count was replaced by a permanent failure, or discardedJob

	deadID, redrivenAs streams.ID
}

func (d *detail) size() int64 { return detailBytes + int64(len(d.err)+len(d.text)) }

// details is a set of details by ID. The zero value is empty.
type details struct {
	tree  *trees.Tree[detailItem]
	bytes int64
}

type detailItem struct {
	id streams.ID
	*detail
}

func (ds *details) clone() details {
	if ds.bytes == 0 {
		return details{}
	}
	return details{trees.Copy(ds.tree), ds.bytes}
}

func (ds *details) len() int {
	if ds.bytes == 0 {
		return 0
	}
	return trees.Of(ds.tree).Len()
}

// get returns a copy of a job's detail, which has only the ID if there is none.
func (ds *details) get(id streams.ID) detail {
	if ds.bytes > 0 {
		if item, ok := trees.Of(ds.tree).Get(detailItem{id: id}); ok {
			return *item.detail
		}
	}
	return detail{id: id}
}

// set replaces a job's detail, and returns the size of the new one. An empty detail is not stored.
func (ds *details) set(d detail) (size int64) {
	ds.delete(d.id)
	if d == (detail{id: d.id}) {
		return 0
	}
	if ds.tree == nil {
		ds.tree = trees.New(func(a, b detailItem) bool { return a.id.Less(b.id) })
	}
	trees.Of(ds.tree).Set(detailItem{d.id, new(d)})
	ds.bytes += d.size()
	return d.size()
}

func (ds *details) delete(id streams.ID) {
	if ds.bytes == 0 {
		return
	}
	if old, ok := trees.Of(ds.tree).Delete(detailItem{id: id}); ok {
		ds.bytes -= old.size()
	}
}

func (ds *details) ascend(from streams.ID, fn func(*detail) bool) {
	if ds.bytes > 0 {
		trees.Of(ds.tree).Ascend(detailItem{id: from}, func(item detailItem) bool { return fn(item.detail) })
	}
}

// seek returns the first ID at or above from.
func (ds *details) seek(from streams.ID) (id streams.ID, ok bool) {
	ds.ascend(from, func(d *detail) bool {
		id, ok = d.id, true
		return false
	})
	return id, ok
}

// editRecords returns the group's records, and creates them if necessary.
func (g *Group) editRecords() *records {
	if g.records == nil {
		g.records = &records{
			aborted:  newTable(schema{cols: 2, keys: 2}),
			finished: newTable(schema{cols: 6, keys: 2}),
			started:  newTable(schema{cols: 4, keys: 2}),
		}
		g.records.clearByTime()
	}
	return g.records
}

func (r *records) clone() *records {
	if r == nil {
		return nil
	}
	c := *r
	c.aborted, c.finished, c.started = r.aborted.clone(), r.finished.clone(), r.started.clone()
	for i := range r.byTime {
		c.byTime[i] = r.byTime[i].clone()
	}
	c.ofPending, c.ofFinished, c.names = r.ofPending.clone(), r.ofFinished.clone(), r.names.Clone()
	c.attemptsOfPending, c.attemptsOfFinished = r.attemptsOfPending.clone(), r.attemptsOfFinished.clone()
	return &c
}

// size returns what the records count against their limit.
func (r *records) size() int64 { return finishedBytes*int64(r.finished.rows) + r.detailsSize() }

func (r *records) detailsSize() int64 {
	return r.ofPending.bytes + r.ofFinished.bytes + r.names.byID.bytes + r.attemptsSize()
}

func (r *records) attemptsSize() int64 {
	if r == nil {
		return 0
	}
	return r.attemptsOfPending.bytes + r.attemptsOfFinished.bytes
}

func (r *records) memory() int64 {
	if r == nil {
		return 0
	}
	bytes := 3*tableOverhead + r.aborted.bytes + r.finished.bytes + r.started.bytes + r.detailsSize()
	for i := range r.byTime {
		bytes += tableOverhead + r.byTime[i].bytes
	}
	return bytes
}

// byTimeOf returns the table of a finished state.
func (r *records) byTimeOf(state uint64) *table { return &r.byTime[state-uint64(JobDone)] }

func (r *records) clearByTime() {
	for i := range r.byTime {
		r.byTime[i] = newTable(schema{cols: 3, keys: 3})
	}
}

// oldest returns the row of byTime that has finished first.
func (r *records) oldest() (oldest row, ok bool) {
	for i := range r.byTime {
		if first, has := r.byTime[i].min(); has && (!ok || slices.Compare(first[:], oldest[:]) < 0) {
			oldest, ok = first, true
		}
	}
	return oldest, ok
}

func (r *records) column(ms int64) uint64   { return ordered(ms - r.offset) }
func (r *records) time(column uint64) int64 { return unordered(column) + r.offset }

// addFinished adds a row to finished, or replaces one.
func (r *records) addFinished(job *row) {
	if old, replaced := r.finished.insert(job); replaced {
		r.byTimeOf(old[finishedState]).delete(&key{old[finishedTime], old[idMs], old[idSeq]})
	}
	r.byTimeOf(job[finishedState]).insert(&row{job[finishedTime], job[idMs], job[idSeq]})
	if id := job.id(idMs); r.highest.Less(id) {
		r.highest = id
	}
}

func (g *Group) dropFinished(id streams.ID) {
	r := g.records
	if r.highest.Less(id) {
		return
	}
	if old, ok := r.finished.delete(new(idKey(id))); ok {
		r.byTimeOf(old[finishedState]).delete(&key{old[finishedTime], id.Ms, id.Seq})
		r.ofFinished.delete(id)
		r.attemptsOfFinished.delete(id)
		g.dropStart(id)
	}
}

// reconfigureRecords drops the records that the group's policy does not keep.
func (g *Group) reconfigureRecords() {
	switch r, p := g.records, g.Policy(); {
	case r == nil || !p.Queue():
		g.dropStarts()
		g.records = nil
	case p.History == 0:
		g.dropStarts()
		r.finished.clear()
		r.clearByTime()
		r.ofFinished, r.attemptsOfFinished, r.names = details{}, details{}, JobNames{}
	}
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
		id, _ = r.ofPending.seek(streams.MinID)
		r.ofPending.delete(id)
		g.changed(id, id)
	}
}

// freeRecords drops one record that exceeds the limit. Lists of attempts go first.
func (g *Group) freeRecords() {
	if !g.dropAttempts() {
		g.dropOldestRecord()
	}
}

// In the methods below, shards is the number of groups that divide Policy.HistoryBytes: 1, except in a topic.

func (g *Group) recordsLimit(shards int) int64 {
	return cmp.Or(g.Policy().HistoryBytes, DefaultHistoryBytes) / int64(shards)
}

func (g *Group) recordsExceedLimit(shards int) bool { return g.records.size() > g.recordsLimit(shards) }

// MaxResult returns the size of the longest result that the history can hold.
func (g *Group) MaxResult(shards int) int64 {
	return max(g.recordsLimit(shards)-finishedBytes-detailBytes, 0)
}

// LimitRecords makes space for the records that were added since its last call. Call it after each command.
func (g *Group) LimitRecords(shards int) {
	r := g.records
	if r == nil {
		return
	}
	for before := r.size() - r.added; r.size() > before && g.recordsExceedLimit(shards); {
		g.freeRecords()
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
func (g *Group) NextRecordExpiry(shards int) int64 {
	switch r := g.records; {
	case r == nil:
	case g.recordsExceedLimit(shards):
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

// ExpireRecords drops at most limit records that are too old, or exceed a lowered Policy.HistoryBytes. It returns their number.
func (g *Group) ExpireRecords(now int64, shards, limit int) (dropped int) {
	for ; dropped < limit; dropped++ {
		if at := g.NextRecordExpiry(shards); at == 0 || at > now {
			break
		}
		if g.recordsExceedLimit(shards) {
			g.freeRecords()
		} else {
			g.dropOldestRecord()
		}
	}
	return dropped
}

// History summarizes a group's records.
type History struct {
	Jobs   int   // finished jobs
	Bytes  int64 // what all records count against Policy.HistoryBytes
	Oldest int64 // when the oldest of the jobs finished, in Unix ms, or 0
}

// History returns a summary that includes expired records until ExpireRecords has dropped them.
func (g *Group) History() (h History) {
	r := g.records
	if r == nil {
		return h
	}
	if oldest, ok := r.oldest(); ok {
		h.Oldest = r.time(oldest[0])
	}
	h.Jobs, h.Bytes = r.finished.rows, r.size()
	return h
}
