package groups

import "github.com/millrace-io/millrace/streams"

// With Policy.History, a job gets a row in records.started when it is delivered. The row stays as long as
// the job is pending or has a record, so an acknowledgment neither reads the entry nor copies anything.

// The columns of records.started after the ID.
const (
	startedTime = 2 + iota
	startedType
)

// RecordStart records the type of a job that was just delivered, and the start of its attempt. The group
// must have a history.
func RecordStart(g *Group, id streams.ID, entry [][]byte, now int64) {
	g.recordStart(id, g.intern(TypeOf(entry)), now)
}

// RecordType records the type of a job that has just finished without an attempt.
func RecordType(g *Group, id streams.ID, entry [][]byte) {
	r := g.records
	if r == nil {
		return
	}
	job, finished := r.finished.get(new(idKey(id)))
	if _, known := r.started.get(new(idKey(id))); finished && !known && unordered(job[finishedAttempts]) == 0 {
		g.recordStart(id, g.intern(TypeOf(entry)), r.time(job[finishedTime]))
	}
}

func (g *Group) recordStart(id streams.ID, jobType typeID, at int64) {
	r := g.editRecords()
	g.addStart(&row{id.Ms, id.Seq, r.column(at), uint64(jobType)})
}

// addStart adds a row to records.started, or replaces one.
func (g *Group) addStart(start *row) {
	g.countRecorded(start, 1)
	if old, replaced := g.records.started.insert(start); replaced {
		g.countRecorded(&old, -1)
	}
}

func (g *Group) countRecorded(start *row, n int) {
	if id := typeID(start[startedType]); id != noType {
		g.editType(id).recorded += n
	}
}

// restart moves the start of a job's attempt, if it has one.
func (g *Group) restart(p Pending) {
	r := g.records
	if start, ok := r.started.get(new(idKey(p.ID))); ok {
		start[startedTime] = r.column(p.Time)
		r.started.insert(&start)
	}
}

func (g *Group) dropStart(id streams.ID) {
	if r := g.records; r.started.rows > 0 {
		if old, ok := r.started.delete(new(idKey(id))); ok {
			g.countRecorded(&old, -1)
		}
	}
}

func (g *Group) dropStarts() {
	if g.records != nil {
		g.records.started.clear()
		g.editEachType(func(t *jobType) { t.recorded = 0 })
	}
}

// startOf returns Job.Type and Job.Started.
func (g *Group) startOf(id streams.ID) (jobType string, at int64) {
	if r := g.records; r != nil {
		if start, ok := r.started.get(new(idKey(id))); ok {
			return g.types.nameOf(typeID(start[startedType])), r.time(start[startedTime])
		}
	}
	return "", 0
}
