package rafttest

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/storage/log"
)

var (
	// ErrRead is the error of a failed read.
	ErrRead  = errors.New("injected read error")
	errWrite = fmt.Errorf("injected write error: %w", log.ErrNoSpace)
)

// Stores wraps the stores of package raftstore. A call that fails has no effect.
func (in *Injector) Stores(s replication.Stores) replication.Stores {
	return replication.Stores{
		Log:       &logStore{Log: s.Log.(*raftstore.Log), in: in},
		Stable:    stableStore{s.Stable.(*raftstore.Stable), in},
		Snapshots: snapshotStore{s.Snapshots.(*raftstore.Snapshots), in},
	}
}

type logStore struct {
	*raftstore.Log
	in      *Injector
	deleted atomic.Bool // the last write was a DeleteRange
}

func (l *logStore) FirstIndex() (uint64, error) {
	if l.in.Strikes(FirstIndex) {
		return 0, ErrRead
	}
	return l.Log.FirstIndex()
}

func (l *logStore) LastIndex() (uint64, error) {
	if l.in.Strikes(LastIndex) {
		return 0, ErrRead
	}
	return l.Log.LastIndex()
}

func (l *logStore) GetLog(index uint64, to *raft.Log) error {
	if l.in.Strikes(GetLog) {
		return ErrRead
	}
	return l.Log.GetLog(index, to)
}

func (l *logStore) StoreLogs(entries []*raft.Log) error {
	replaces := l.deleted.Swap(false)
	configures := slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type == raft.LogConfiguration })
	if l.in.Strikes(StoreLogs) || replaces && l.in.Strikes(StoreReplacement) || configures && l.in.Strikes(StoreConfiguration) {
		return errWrite
	}
	return l.Log.StoreLogs(entries)
}

func (l *logStore) DeleteRange(first, last uint64) error {
	if l.in.Strikes(DeleteRange) {
		return errWrite
	}
	l.deleted.Store(true)
	return l.Log.DeleteRange(first, last)
}

type stableStore struct {
	*raftstore.Stable
	in *Injector
}

func (s stableStore) Set(key, value []byte) error {
	if s.in.Strikes(Set) {
		return errWrite
	}
	return s.Stable.Set(key, value)
}

// SetUint64 cannot fail for the stored value, because that writes nothing.
func (s stableStore) SetUint64(key []byte, value uint64) error {
	if stored, _ := s.Stable.GetUint64(key); stored != value && s.in.Strikes(SetUint64) {
		return errWrite
	}
	return s.Stable.SetUint64(key, value)
}

func (s stableStore) Get(key []byte) ([]byte, error) {
	if s.in.Strikes(Get) {
		return nil, ErrRead
	}
	return s.Stable.Get(key)
}

func (s stableStore) GetUint64(key []byte) (uint64, error) {
	if s.in.Strikes(GetUint64) {
		return 0, ErrRead
	}
	return s.Stable.GetUint64(key)
}

type snapshotStore struct {
	*raftstore.Snapshots
	in *Injector
}

func (s snapshotStore) List() ([]*raft.SnapshotMeta, error) {
	if s.in.Strikes(ListSnapshots) {
		return nil, ErrRead
	}
	return s.Snapshots.List()
}

func (s snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if s.in.Strikes(OpenSnapshot) {
		return nil, nil, ErrRead
	}
	return s.Snapshots.Open(id)
}

func (s snapshotStore) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, configured uint64, t raft.Transport) (raft.SnapshotSink, error) {
	if s.in.Strikes(CreateSnapshot) {
		return nil, errWrite
	}
	created, err := s.Snapshots.Create(v, index, term, c, configured, t)
	if err != nil {
		return nil, err
	}
	return &sink{sectionSink: created.(sectionSink), in: s.in}, nil
}

type sectionSink interface {
	raft.SnapshotSink
	replication.SectionWriter
	Index() uint64
}

type sink struct {
	sectionSink
	in     *Injector
	closed bool
}

func (s *sink) Write(b []byte) (int, error) {
	if s.in.Strikes(WriteSnapshot) {
		return 0, errWrite
	}
	return s.sectionSink.Write(b)
}

func (s *sink) Section(kind uint8, body []byte) error {
	if s.in.Strikes(WriteSnapshot) {
		return errWrite
	}
	return s.sectionSink.Section(kind, body)
}

func (s *sink) Close() error {
	if !s.closed && s.in.Strikes(CloseSnapshot) {
		return errors.Join(errWrite, s.Cancel())
	}
	s.closed = true
	return s.sectionSink.Close()
}
