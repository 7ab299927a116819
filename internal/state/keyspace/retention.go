package keyspace

import (
	"encoding/binary"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/state/scheduled"
)

// Unlimited disables a limit of Retention.
const Unlimited = -1

// Retention determines which entries a stream keeps, and when it rejects new ones. A Retention is immutable.
type Retention struct {
	MaxLen, MaxBytes int64
	MaxAge           int64 // ms
	// Acked limits trimming to entries that every group has acknowledged, not only the work queues.
	Acked bool
	// The stream rejects new entries once it has this many entries or bytes.
	Refuse, RefuseBytes int64

	Keys keyed.Settings
}

// Trims reports whether a limit deletes entries. r may be nil.
func (r *Retention) Trims() bool { return r != nil && max(r.MaxLen, r.MaxBytes, r.MaxAge) >= 0 }

// keys returns the settings of the index. r may be nil.
func (r *Retention) keys() keyed.Settings {
	if r == nil {
		return keyed.Settings{}
	}
	return r.Keys
}

func (r *Retention) numbers() []*int64 {
	return []*int64{&r.MaxLen, &r.MaxBytes, &r.MaxAge, &r.Refuse, &r.RefuseBytes}
}

func (r *Retention) appendTo(b []byte) []byte {
	acked := byte(0)
	if r.Acked {
		acked = 1
	}
	b = append(b, acked)
	for _, n := range r.numbers() {
		b = binary.AppendVarint(b, *n)
	}
	if r.Keys.Enabled() {
		b = r.Keys.AppendTo(b)
	}
	return b
}

func readRetention(b []byte) (*Retention, error) {
	d := decode.Reader{Rest: b}
	acked := d.Byte()
	r := &Retention{Acked: acked == 1}
	for _, n := range r.numbers() {
		*n = d.Varint()
		if *n < Unlimited {
			d.Fail()
		}
	}
	if len(d.Rest) > 0 {
		r.Keys = keyed.ReadSettings(&d)
	}
	if !d.Done() || acked > 1 {
		return nil, errMalformed
	}
	return r, nil
}

// Retention returns the stream's retention, or nil if none is set.
func (s *StreamValue) Retention() *Retention { return s.retention }

// SetRetention sets the stream's retention; nil removes it. The stream must have come from StreamForWrite or PutStream.
func (s *StreamValue) SetRetention(r *Retention) {
	s.assertWritable()
	s.retention = r
	s.index = s.index.With(r.keys(), s.Stream)
	s.findQueues()
	s.db.state.changed = true
}

// Scheduled returns the entries that will be added later, for reading.
func (s *StreamValue) Scheduled() *scheduled.Entries { return &s.scheduled }

// Schedule adds a scheduled entry, replacing any with the same name.
func (s *StreamValue) Schedule(e *scheduled.Entry) {
	s.assertWritable()
	s.scheduled.Set(e)
	s.NameChanged(e.Name)
	s.scheduleMaintenance()
	s.db.state.noteStream(s)
	s.db.state.changed = true
}

// Cancel removes a scheduled entry. It returns false if there is none with that name.
func (s *StreamValue) Cancel(entry string) bool {
	s.assertWritable()
	if !s.scheduled.Remove(entry) {
		return false
	}
	s.NameChanged(entry)
	s.scheduleMaintenance()
	s.db.state.noteStream(s)
	s.db.state.changed = true
	return true
}

// Names returns the names of the unfinished jobs that schedules have added, for reading.
func (s *StreamValue) Names() *groups.JobNames { return &s.names }

// NamesForWrite is like Names, but they may be modified until the next command starts.
func (s *StreamValue) NamesForWrite() *groups.JobNames {
	s.assertWritable()
	s.db.state.noteStream(s)
	s.db.state.changed = true
	return &s.names
}

// RequestMaintenance requests maintenance of the stream at or before the given time, in Unix ms. It is a no-op if at is 0.
func (s *StreamValue) RequestMaintenance(at int64) {
	s.assertWritable()
	if at != 0 && (s.requestedAt == 0 || at < s.requestedAt) {
		s.requestedAt = at
		s.scheduleMaintenance()
	}
}

// RequestRetention is like RequestMaintenance for a pass of retention that begins at the first entry.
// A pass that is under way does not count, because the entries that it has kept may be free by now.
func (s *StreamValue) RequestRetention(at int64) {
	s.RequestMaintenance(at)
	if s.freedAt == 0 || at < s.freedAt {
		s.freedAt = at
	}
}

// RetentionRequest returns the earliest time that RequestRetention got since BeginRetention, or 0.
func (s *StreamValue) RetentionRequest() int64 { return s.freedAt }

// BeginRetention is called when a pass of retention begins at the first entry.
func (s *StreamValue) BeginRetention() {
	s.assertWritable()
	s.freedAt = 0
}

// ClearMaintenanceRequest clears the time set by RequestMaintenance. It is called while the stream is being maintained.
func (s *StreamValue) ClearMaintenanceRequest() {
	s.assertWritable()
	s.requestedAt = 0
	s.scheduleMaintenance()
}

// initialMaintenance returns when a restored stream first needs maintenance: 1 (immediately) if retention may have work in it, or it
// has an index, names of jobs, ended or untracked workflows, or a group with delivery rules, records, an idle limit or recently missed entries,
// and otherwise 0 (never).
func (s *StreamValue) initialMaintenance() int64 {
	r := s.retention
	mayTrim := r != nil && (r.Acked || r.MaxAge >= 0 || r.MaxLen >= 0 && s.Len() > uint64(r.MaxLen) || r.MaxBytes >= 0 && s.EntryBytes() > r.MaxBytes)
	expires := func(g *heldGroup) bool {
		return g.group.Policy().LongestAway() > 0 || g.group.History().Bytes > 0 || g.group.Tally().Missed.Recent > 0
	}
	hasJobs := s.names.Len() > 0 || s.workflows.HasEnded() || s.workflows.NumUntracked() > 0
	if mayTrim || !s.trimmedBelow.IsZero() || s.index != nil || hasJobs || s.HasRules() || slices.ContainsFunc(s.groups, expires) {
		return 1
	}
	return 0
}
