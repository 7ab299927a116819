package replication

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/feature"
)

// ErrSnapshot is the error of a snapshot that can't be restored.
var ErrSnapshot = errors.New("cannot restore snapshot")

// Kinds of a snapshot's first section, which holds the partition's own replicated metadata. The state machine's kinds have lower
// numbers.
//
//	sectionStepped    clock steps (uvarint), their sum (varint, ms), then as sectionTerms; used after a step
//	sectionTerms      the term history, then as sectionSessions; from level 5 on
//	sectionSessions   the forwarding sessions, then as sectionLed; used once a session has begun
//	sectionLed        term (uvarint), start of the tenure (8, Unix ms), then as sectionLeveled; from level 2 on
//	sectionLeveled    level (uvarint), then as sectionPartition; no longer written
//	sectionPartition  time (8, Unix ms) applied (8) origins
//	sectionOld        time (8), then the origins in the old single-voter format
const (
	sectionStepped   = 0xF6
	sectionTerms     = 0xF5
	sectionSessions  = 0xF4
	sectionLed       = 0xF3
	sectionLeveled   = 0xF2
	sectionPartition = 0xF1
	sectionOld       = 0xF0
)

func (s *state) snapshotLocked() (*snapshot, error) {
	if s.halted != nil {
		return nil, s.halted
	}
	sn := &snapshot{view: s.machine.View(), index: s.index, configured: s.configured}
	sn.kind, sn.head = s.headLocked()
	return sn, nil
}

// headLocked encodes the first section of a snapshot, which holds the partition's own metadata.
func (s *state) headLocked() (kind uint8, body []byte) {
	kind = sectionPartition
	level := s.level.applied.Load()
	// At feature.First, keep the format that version 0.1.0 can read. The target of a split begins at that level
	// too, and can have sessions or a clock step before its level is raised.
	if level > feature.First || len(s.sessions.current) > 0 || s.steps.count > 0 {
		switch {
		case s.steps.count > 0:
			kind, body = sectionStepped, s.sessions.appendTo(s.terms.appendTo(s.steps.appendTo(nil)))
		case len(s.terms.spans) > 0:
			kind, body = sectionTerms, s.sessions.appendTo(s.terms.appendTo(nil))
		case len(s.sessions.current) > 0:
			kind, body = sectionSessions, s.sessions.appendTo(nil)
		default:
			kind = sectionLed
		}
		body = binary.AppendUvarint(body, s.tenure.term)
		body = binary.LittleEndian.AppendUint64(body, uint64(s.tenure.since))
		body = binary.AppendUvarint(body, uint64(level))
	}
	body = binary.LittleEndian.AppendUint64(body, uint64(s.time))
	body = binary.LittleEndian.AppendUint64(body, s.index)
	return kind, s.origins.appendTo(body)
}

// snapshot is a view of the state that is written to disk while the state continues to change.
type snapshot struct {
	kind uint8 // the section kind of head
	head []byte
	view View
	// index is the index of the last entry in the view, configured that of the last configuration.
	index, configured uint64
	stop              <-chan struct{} // closed to abort the write
}

// Persist implements raft.FSMSnapshot. The sink comes from one of our snapshot stores.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	w, ok := sink.(SectionWriter)
	if !ok {
		return errors.New("the snapshot store cannot write sections")
	}
	if v, refers := s.view.(Referring); refers {
		if err := v.Secure(indexOf(sink, s.index)); err != nil {
			return err
		}
	}
	if err := s.write(w); err != nil {
		return err // Raft cancels the sink
	}
	return sink.Close()
}

// indexOf returns the index under which the store will list a snapshot. Raft's index also counts entries that the state machine does
// not see.
func indexOf(sink raft.SnapshotSink, ofState uint64) uint64 {
	if s, ok := sink.(interface{ Index() uint64 }); ok {
		return s.Index()
	}
	return ofState
}

func (s *snapshot) write(w SectionWriter) error {
	if err := w.Section(s.kind, s.head); err != nil {
		return err
	}
	return s.view.Snapshot(untilStopped{w, s.stop})
}

// untilStopped is a SectionWriter that fails once stop is closed.
type untilStopped struct {
	SectionWriter
	stop <-chan struct{}
}

// Section implements SectionWriter.
func (s untilStopped) Section(kind uint8, body []byte) error {
	select {
	case <-s.stop:
		return ErrStopped
	default:
		return s.SectionWriter.Section(kind, body)
	}
}

// Release implements raft.FSMSnapshot.
func (s *snapshot) Release() { s.view = nil }

// restore replaces the state with a snapshot. seen is the given node's last batch that the snapshot includes.
func (s *state) restore(source io.ReadCloser, node uint64) (seen originState, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err = s.restoreLocked(source)
	if err == nil && errors.As(s.halted, new(unreadable)) {
		s.halted, s.torn = nil, false
	}
	s.alignClockLocked()
	s.published.Store(s.index)
	return s.origins.of(node), err
}

func (s *state) restoreLocked(source io.ReadCloser) error {
	sections, ok := sectionsOf(source)
	if !ok {
		return fmt.Errorf("%w: the snapshot store cannot read sections", ErrSnapshot)
	}
	return s.restoreSections(sections)
}

func (s *state) restoreSections(sections SectionReader) error {
	kind, body, err := nextHead(sections)
	if err != nil {
		return err
	}
	if err := s.restoreHead(kind, body); err != nil {
		return fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	if err := s.machine.Restore(sections); err != nil {
		return fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	s.refreshSlotsLocked()
	return nil
}

// nextHead reads the first section of a snapshot, which holds the partition's own metadata.
func nextHead(r SectionReader) (kind uint8, body []byte, err error) {
	kind, body, err = r.Next()
	if err != nil {
		return 0, nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	if kind < sectionOld || kind > sectionStepped {
		return 0, nil, fmt.Errorf("%w: the first section is not the partition section", ErrSnapshot)
	}
	return kind, body, nil
}

func (s *state) restoreHead(kind uint8, body []byte) error {
	r := &decode.Reader{Rest: body}
	s.tenure, s.sessions, s.terms = tenure{}, sessionTable{}, termHistory{}
	s.seal.index.Store(0)
	s.steps = clockSteps{}
	if kind >= sectionStepped {
		s.steps = clockSteps{uint32(r.Uvarint()), r.Varint()}
	}
	if kind >= sectionTerms {
		s.terms.readFrom(r)
	}
	if kind >= sectionSessions {
		s.sessions.readFrom(r)
	}
	s.publishSessionsLocked()
	if kind >= sectionLed {
		s.tenure = tenure{r.Uvarint(), int64(fixed(r))}
	}
	if kind >= sectionLeveled {
		level := r.Uvarint()
		if err := s.checkLevel(level); err != nil {
			return err
		}
		s.atLevelLocked(uint32(level))
	}
	s.time, s.origins = int64(fixed(r)), origins{}
	if kind != sectionOld {
		s.index = fixed(r)
		s.origins.readFrom(r)
		s.sessions.since = s.index
	}
	if r.Failed {
		return errors.New("cannot decode the first section")
	}
	s.reportTenureLocked()
	return nil
}

// sectionsOf finds the SectionReader in the source that Raft hands to Restore. Raft may have wrapped it.
func sectionsOf(source io.ReadCloser) (SectionReader, bool) {
	for {
		if s, ok := source.(SectionReader); ok {
			return s, true
		}
		w, ok := source.(raft.ReadCloserWrapper)
		if !ok {
			return nil, false
		}
		source = w.WrappedReadCloser()
	}
}

// restoreNewest is like restoreNewestLocked, but acquires the lock.
func (s *state) restoreNewest(snapshots raft.SnapshotStore) (from uint64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	from, err = s.restoreNewestLocked(snapshots)
	s.alignClockLocked()
	s.published.Store(s.index)
	return from, err
}

// restoreNewestLocked restores the newest usable snapshot, and returns the index of the first log entry after it. If there is no
// snapshot, the state stays empty.
func (s *state) restoreNewestLocked(snapshots raft.SnapshotStore) (from uint64, err error) {
	list, err := snapshots.List()
	if err != nil {
		return 0, fmt.Errorf("list snapshots: %w", err)
	}
	if len(list) == 0 {
		return 1, nil // the log still has every entry, or raftstore.Reconcile would have aborted the startup
	}
	var errs []error
	for _, meta := range list {
		err := s.restoreFrom(snapshots, meta.ID)
		if err == nil {
			return meta.Index + 1, nil
		}
		if errors.Is(err, ErrNewer) {
			return 0, err
		}
		s.logger.Error("cannot restore snapshot", "code", "snapshot-restore-failed", "snapshot", meta.ID, "err", err)
		errs = append(errs, err)
	}
	return 0, errors.Join(errs...)
}

func (s *state) restoreFrom(snapshots raft.SnapshotStore, id string) error {
	_, source, err := snapshots.Open(id)
	if err != nil {
		return fmt.Errorf("open snapshot %s: %w", id, err)
	}
	defer source.Close()
	return s.restoreLocked(source)
}
