package raftstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync/atomic"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

// sectionFormat is the format version of the sections that make up a snapshot.
const sectionFormat = 1

// Snapshots is Raft's snapshot store for one group.
type Snapshots struct {
	store     *snapshot.Store
	group     *log.Group
	deferred  bool        // ReconcileNewest has left the older snapshots to VerifyOlder
	preferred atomic.Bool // see Prefer
}

// NewSnapshots returns the snapshot store of a group.
func NewSnapshots(store *snapshot.Store, group *log.Group) *Snapshots {
	return &Snapshots{store: store, group: group}
}

// Store returns the underlying store.
func (s *Snapshots) Store() *snapshot.Store { return s.store }

// Prefer sets whether a follower that lags behind both snapshots gets a snapshot even if the log
// still has its entries. A follower with a full disk may have space only for the snapshot.
func (s *Snapshots) Prefer(on bool) { s.preferred.Store(on) }

// supersedes reports whether Raft must send a snapshot instead of an entry.
func (s *Snapshots) supersedes(index uint64) bool {
	if !s.preferred.Load() {
		return false
	}
	list := s.store.Candidates()
	return len(list) > 1 && index < list[1].Index
}

// Create implements raft.SnapshotStore.
func (s *Snapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	w, err := s.store.Create(snapshot.Meta{
		Index: index, Term: term, Version: int(version), Format: sectionFormat,
		Configuration: raft.EncodeConfiguration(configuration), ConfigurationIndex: configurationIndex,
	})
	if err != nil {
		return nil, err
	}
	return &sink{Writer: w, index: index}, nil
}

// List implements raft.SnapshotStore. It returns the snapshots, newest first. The first one is verified, and Open verifies the others.
func (s *Snapshots) List() ([]*raft.SnapshotMeta, error) {
	var list []*raft.SnapshotMeta
	for _, info := range s.continued(s.store.Candidates()) {
		list = append(list, meta(info))
	}
	return list, nil
}

// continued returns the snapshots after which the log continues without a gap. Only these can rebuild the state at the end of the log.
func (s *Snapshots) continued(all []snapshot.Info) []snapshot.Info {
	var list []snapshot.Info
	for _, info := range all {
		if follows(s.group, info.Index) {
			list = append(list, info)
		}
	}
	return list
}

// follows reports whether the log has all entries after index.
func follows(g *log.Group, index uint64) bool {
	if index >= g.End() {
		return true
	}
	_, err := g.Term(index + 1)
	return err == nil
}

func meta(info snapshot.Info) *raft.SnapshotMeta {
	return &raft.SnapshotMeta{
		Version: raft.SnapshotVersion(info.Version), ID: info.ID, Index: info.Index, Term: info.Term,
		Configuration: raft.DecodeConfiguration(info.Configuration), ConfigurationIndex: info.ConfigurationIndex,
		Size: info.Bytes,
	}
}

// Open implements raft.SnapshotStore.
func (s *Snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	info, err := s.store.Verify(id)
	if err != nil {
		return nil, nil, fmt.Errorf("verify snapshot %s: %w", id, err)
	}
	r, err := s.store.Open(id)
	if err != nil {
		return nil, nil, err
	}
	return meta(info), &source{Reader: r}, nil
}

// FirstSection decodes the first section of a snapshot that a leader is sending. It reads ahead.
func (s *Snapshots) FirstSection(raw io.Reader, size int64) (kind uint8, body []byte, err error) {
	r, err := snapshot.NewReader(raw, size)
	if err != nil {
		return 0, nil, err
	}
	return r.Next()
}

// Newest returns the last index and the size of the newest snapshot, or zeros if there is none.
func (s *Snapshots) Newest() (index uint64, bytes int64) {
	if list := s.store.Candidates(); len(list) > 0 {
		return list[0].Index, list[0].Bytes
	}
	return 0, 0
}

// SecondNewest returns the last index of the second-newest usable snapshot, or 0 if there is none. The log after that index is
// retained. It blocks until all snapshots are verified.
func (s *Snapshots) SecondNewest() uint64 {
	if list := s.continued(s.store.List()); len(list) > 1 {
		return list[1].Index
	}
	return 0
}

// End returns the index and term of the group's last entry, from its log or else its newest snapshot. In an election they determine
// which replica is most up-to-date.
func (s *Snapshots) End() (index, term uint64) {
	index = s.group.End()
	if term, err := s.group.Term(index); err == nil {
		return index, term
	}
	if list := s.store.Candidates(); len(list) > 0 {
		return list[0].Index, list[0].Term
	}
	return 0, 0
}

// sink is a snapshot that is being written: in sections by this node's state machine, or as raw bytes from a leader.
type sink struct {
	*snapshot.Writer
	index  uint64
	closed bool
	err    error
}

// Index returns the index of the snapshot's last entry.
func (s *sink) Index() uint64 { return s.index }

// Close implements io.Closer. It makes the snapshot durable. Raft calls it twice.
func (s *sink) Close() error {
	if !s.closed {
		s.closed, s.err = true, s.Commit()
	}
	return s.err
}

// Cancel implements raft.SnapshotSink.
func (s *sink) Cancel() error {
	if s.closed {
		return nil
	}
	s.closed, s.err = true, errors.New("snapshot canceled")
	return s.Abort()
}

// source is a snapshot that is being read: in sections by this node, or as raw bytes for another node. The first Read selects raw
// mode.
type source struct {
	*snapshot.Reader
	raw io.ReadCloser
}

func (s *source) Read(b []byte) (int, error) {
	if s.raw == nil {
		s.raw = s.Raw()
	}
	return s.raw.Read(b)
}

// ErrNoBaseSnapshot is returned by Reconcile for a group whose state can no longer be rebuilt.
var ErrNoBaseSnapshot = errors.New("no intact snapshot covers the entries before it")

// Reconcile makes a group's log and snapshots consistent after a crash, before Raft sees them. A snapshot from a leader may be beyond
// the end of the log; the log is then reset to continue after the snapshot. Reconcile fails if the start of the log was compacted and
// no remaining snapshot covers it, or if the log is empty and all snapshots are damaged, as it may be in a restored directory. The
// logger should identify the partition.
func Reconcile(g *log.Group, s *Snapshots, logger *slog.Logger) error {
	list, unusable := s.store.List(), s.store.Damaged()
	if i := slices.IndexFunc(unusable, vfs.IsTransient); i >= 0 {
		return unusable[i]
	}
	damaged := errors.Join(unusable...)
	var err error
	if damaged != nil && len(list) == 0 && g.End() == 0 {
		err = fmt.Errorf("%w, and the log of group %s is empty: %w", damaged, g.ID(), ErrNoBaseSnapshot)
	} else {
		if damaged != nil {
			logger.Warn("skipping a damaged snapshot", "code", "snapshot-damaged", "err", damaged)
		}
		err = reconcileLog(g, s, list, logger)
	}
	if i := slices.IndexFunc(unusable, isIOError); i >= 0 && errors.Is(err, ErrNoBaseSnapshot) {
		return fmt.Errorf("%w: check the disk, and start the node again", unusable[i])
	}
	return err
}

// isIOError reports whether a snapshot could not be read, which a later start may manage.
func isIOError(err error) bool { return errors.As(err, new(syscall.Errno)) }

// ReconcileNewest is like Reconcile, but does not read the older snapshots if the newest is intact. The caller must call VerifyOlder
// later.
func ReconcileNewest(g *log.Group, s *Snapshots, logger *slog.Logger) error {
	if _, err := s.store.Verify(s.store.Newest()); err != nil {
		return Reconcile(g, s, logger)
	}
	s.deferred = true
	return reconcileLog(g, s, s.store.Candidates(), logger)
}

// VerifyOlder verifies the snapshots that ReconcileNewest has not read. It returns their damage, or the error of ctx.
func (s *Snapshots) VerifyOlder(ctx context.Context) error {
	if !s.deferred {
		return nil
	}
	if err := s.store.VerifyAll(ctx); err != nil {
		return err
	}
	return errors.Join(slices.DeleteFunc(s.store.Damaged(), vfs.IsTransient)...)
}

// reconcileLog makes the log continue after the first snapshot in list, which must be verified.
func reconcileLog(g *log.Group, s *Snapshots, list []snapshot.Info, logger *slog.Logger) error {
	if len(list) > 0 && !leadsUpTo(g, list[0].Index, list[0].Term) {
		if g.End() > 0 { // an empty log needs no warning
			logger.Warn("log does not reach the newest snapshot; continuing the log after the snapshot",
				"code", "log-behind-snapshot", "last", g.End(), "snapshot", list[0].Index)
		}
		return g.Reset(list[0].Index, list[0].Term)
	}
	if follows(g, 0) || len(s.continued(list)) > 0 {
		return nil
	}
	first := g.FirstIndex()
	if first == 0 { // the log is empty
		first = g.End() + 1
	}
	return fmt.Errorf("the log of group %s begins at index %d: %w", g.ID(), first, ErrNoBaseSnapshot)
}
