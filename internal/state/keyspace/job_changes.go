package keyspace

import (
	"sync/atomic"

	"github.com/millrace-io/millrace/streams"
)

// JobObserver learns which jobs may have a new state. Flushes and swaps of databases are not reported.
type JobObserver struct {
	Changed func(db int, stream string, from, to streams.ID)
	enabled atomic.Bool
}

// ObserveJobs sets the observer, which ReportJobs enables.
func (st *State) ObserveJobs(o *JobObserver) { st.jobs = o }

// ReportJobs enables the observer for good. Readers of the state may call it.
func (st *State) ReportJobs() { st.jobs.enabled.Store(true) }

// Enabled reports whether ReportJobs was called. o may be nil.
func (o *JobObserver) Enabled() bool { return o != nil && o.enabled.Load() }

// JobsChanged implements groups.Observer. A command calls it after it has deleted an entry other than by a trim.
func (s *StreamValue) JobsChanged(from, to streams.ID) {
	s.ReviewDependencies(from, to)
	s.db.jobsChanged(s.name, from, to)
}

func (d *DB) jobsChanged(stream string, from, to streams.ID) {
	if d.state.jobs.Enabled() {
		d.state.jobs.Changed(d.index, stream, from, to)
	}
}

// reportTrimmed reports the entries that have left the head of the stream since it began with first.
func (s *StreamValue) reportTrimmed(first streams.ID) {
	switch {
	case len(s.groups) == 0 && s.workflows == nil || first.IsZero():
	case s.Len() == 0:
		s.JobsChanged(first, streams.MaxID)
	case first.Less(s.FirstID()):
		last, _ := s.FirstID().Prev()
		s.JobsChanged(first, last)
	}
}
