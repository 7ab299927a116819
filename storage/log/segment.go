package log

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/storage/vfs"
)

const (
	segmentSuffix = ".seg"
	spareName     = "spare" + segmentSuffix
)

func segmentPath(dir string, n SegmentNum) string {
	return filepath.Join(dir, n.String()+segmentSuffix)
}

// parseSegmentName is the inverse of segmentPath, for a base name.
func parseSegmentName(name string) (SegmentNum, bool) {
	digits, ok := strings.CutSuffix(name, segmentSuffix)
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 10, 32)
	if err != nil || n == 0 || SegmentNum(n).String() != digits {
		return 0, false
	}
	return SegmentNum(n), true
}

// segment is an open segment file.
type segment struct {
	incarnation incarnation
	path        string
	size        int64
	f           vfs.File
	unfilled    bool // it was not the spare, so its blocks are only allocated

	// use is held for reading while f is read or synced, and for writing while Collect or Close sets gone.
	use  sync.RWMutex
	gone bool

	// The kernel reports a failed sync only once, and a second sync may succeed although data was lost. Syncs of a segment are
	// therefore serialized, and all fail after the first failure. syncMu protects syncErr.
	syncMu  sync.Mutex
	syncErr error

	// top maps each Raft group to its highest entry index in this segment that may still be needed. Log.segMu protects it.
	top map[GroupID]uint64
}

// errGone means that Collect removed the segment between the lookup and the read.
var errGone = errors.New("segment was removed")

func (s *segment) writeV(bufs [][]byte, off int64) error {
	n, err := s.f.WriteVAt(bufs, off)
	if err == nil && n != total(bufs) {
		err = fmt.Errorf("%d of %d bytes written", n, total(bufs))
	}
	if err != nil {
		return fmt.Errorf("write log segment %s at %d: %w", s.path, off, err)
	}
	return nil
}

// writeSync writes b durably. Everything before off must already be synced.
func (s *segment) writeSync(b []byte, off int64) error {
	s.syncMu.Lock()
	defer s.syncMu.Unlock()
	if s.syncErr != nil {
		return s.syncErr
	}
	if broken.Is(broken.SkipLogSync) {
		return s.writeV([][]byte{b}, off)
	}
	n, err := s.f.WriteSync(b, off)
	if err == nil && n != len(b) {
		err = fmt.Errorf("%d of %d bytes written", n, len(b))
	}
	if err != nil {
		s.syncErr = fmt.Errorf("write log segment %s at %d: %w", s.path, off, err)
	}
	return s.syncErr
}

func (s *segment) dataSync() error {
	s.syncMu.Lock()
	defer s.syncMu.Unlock()
	if s.syncErr != nil {
		return s.syncErr
	}
	if broken.Is(broken.SkipLogSync) {
		return nil
	}
	if err := s.f.DataSync(); err != nil {
		s.syncErr = fmt.Errorf("sync log segment %s: %w", s.path, err)
	}
	return s.syncErr
}

// entriesAt reads and verifies the frame at p. r must be a reader for this segment.
func (s *segment) entriesAt(r *frameReader, id GroupID, p location) ([]Entry, error) {
	s.use.RLock()
	defer s.use.RUnlock()
	if s.gone {
		return nil, errGone
	}
	f, reason, err := r.read(p.offset())
	if err != nil {
		return nil, err
	}
	if reason == "" && (f.kind != KindEntries || f.group != id) {
		reason = fmt.Sprintf("%s frame of group %d", f.kind, f.group)
	}
	if reason != "" {
		return nil, &DamageError{Path: s.path, Offset: p.offset(), Reason: reason}
	}
	entries, err := parseEntries(&f.header, f.body)
	if err != nil {
		return nil, &DamageError{Path: s.path, Offset: p.offset(), Reason: err.Error()}
	}
	return entries, nil
}

// retire rejects new readers and waits for the active ones.
func (s *segment) retire() {
	s.use.Lock()
	s.gone = true
	s.use.Unlock()
}

// close retires the segment and closes its file.
func (s *segment) close() error {
	s.retire()
	return s.f.Close()
}
