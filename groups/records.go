package groups

import (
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
	texts    [JobDead]texts      // the results and the errors of finished jobs; see textsOf
	// droppedTexts counts the rows of finished that have the flag textDropped.
	droppedTexts int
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

// delete removes a job's detail, and returns it, or nil.
func (ds *details) delete(id streams.ID) *detail {
	if ds.bytes == 0 {
		return nil
	}
	old, ok := trees.Of(ds.tree).Delete(detailItem{id: id})
	if ok {
		ds.bytes -= old.size()
	}
	return old.detail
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
	for i := range r.texts {
		c.texts[i].byTime = r.texts[i].byTime.clone()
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
	for i := range r.texts {
		bytes += tableOverhead + r.texts[i].byTime.bytes
	}
	return bytes
}

// byTimeOf returns the table of a finished state.
func (r *records) byTimeOf(state JobState) *table { return &r.byTime[state-JobDone] }

// stateIn returns the state in a row of records.finished.
func stateIn(job *row) JobState { return JobState(job[finishedState] &^ textDropped) }

// timeKey returns the key of a row of records.finished in the tables by time.
func timeKey(job *row) *key { return &key{job[finishedTime], job[idMs], job[idSeq]} }

func (r *records) clearByTime() {
	for i := range r.byTime {
		r.byTime[i] = newTable(schema{cols: 3, keys: 3})
	}
	for i := range r.texts {
		r.texts[i] = texts{byTime: newTable(schema{cols: 3, keys: 3})}
	}
	r.droppedTexts = 0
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
		r.unindex(&old)
	}
	r.byTimeOf(stateIn(job)).insert(&row{job[finishedTime], job[idMs], job[idSeq]})
	if job[finishedState]&textDropped != 0 {
		r.droppedTexts++
	}
	if id := job.id(idMs); r.highest.Less(id) {
		r.highest = id
	}
}

// unindex removes what depends on a row that has left finished.
func (r *records) unindex(job *row) {
	r.byTimeOf(stateIn(job)).delete(timeKey(job))
	r.removeOutcome(job)
	if job[finishedState]&textDropped != 0 {
		r.droppedTexts--
	}
}

func (g *Group) dropFinished(id streams.ID) {
	r := g.records
	if r.highest.Less(id) {
		return
	}
	if old, ok := r.finished.delete(new(idKey(id))); ok {
		r.unindex(&old)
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
