package snapshot

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"

	"github.com/millrace-io/millrace/storage/steps"
)

// Writer makes one snapshot, either from sections (Section) or from the raw bytes of another
// store's snapshot (Write). It ends with Commit or Abort. There is no snapshot until Commit has
// returned nil. After an error only Abort is useful. A Writer is for one goroutine at a time.
type Writer struct {
	store *Store
	name  name
	meta  Meta
	temp  string // path
	out   steps.Writer

	form     form
	tag      uint32
	total    uint32 // checksum of the bytes so far
	sections uint64
	scratch  [sectionLen]byte
	closed   bool
}

type form uint8

const (
	undecided form = iota
	fromSections
	raw
)

// ID is the name that the snapshot will have in List.
func (w *Writer) ID() string { return w.name.String() }

// Section appends one section. The caller may change body afterwards.
func (w *Writer) Section(kind uint8, body []byte) error {
	if err := w.become(fromSections); err != nil {
		return err
	}
	head, h := appendSectionHeader(w.scratch[:0], w.tag, w.out.Size(), kind, len(body))
	w.out.Put(head)
	w.out.Put(body)
	w.total = sum(sum(w.total, head[:16]), body)
	w.sections++
	return w.out.Put(le.AppendUint32(w.scratch[:0], sum(bodySum(h), body)))
}

// Write appends bytes of the raw form. Commit checks them.
func (w *Writer) Write(b []byte) (int, error) {
	if err := w.become(raw); err != nil {
		return 0, err
	}
	if err := w.out.Put(b); err != nil {
		return 0, err
	}
	return len(b), nil
}

// become decides the form at the first call, and writes the header of a snapshot that is made of
// sections. Later calls must ask for the same form.
func (w *Writer) become(f form) error {
	switch {
	case w.closed:
		return ErrClosed
	case w.form == f:
		return w.out.Err()
	case w.form != undecided:
		return ErrMixed
	}
	w.form = f
	if f == raw {
		return nil
	}
	head, tag := appendHeader(nil, w.store.group, w.meta)
	w.tag, w.total = tag, tag
	return w.out.Put(head)
}

// Commit makes the snapshot durable and visible, and then removes snapshots that have two newer
// ones. An error means that there is no new snapshot: a *CorruptionError says that the raw bytes
// have arrived damaged. An old file that can't be removed is not an error: the next Commit tries
// again.
func (w *Writer) Commit() error {
	if w.closed {
		return ErrClosed
	}
	if err := w.commit(); err != nil {
		return fmt.Errorf("commit snapshot %s of group %d: %w", w.ID(), w.store.group, errors.Join(err, w.Abort()))
	}
	w.closed = true
	w.store.retire()
	return nil
}

func (w *Writer) commit() error {
	if w.form == undecided { // a snapshot without sections
		if err := w.become(fromSections); err != nil {
			return err
		}
	}
	if w.form == fromSections {
		w.out.Put(appendTrailer(nil, w.tag, w.out.Size(), w.total, w.sections))
	}
	if err := w.out.Finish(); err != nil {
		return err
	}
	if w.form == raw {
		if err := w.arrived(); err != nil {
			return err
		}
	}
	return w.store.publish(w)
}

// arrived checks the raw bytes, and that they belong to the announced snapshot.
func (w *Writer) arrived() error {
	got, err := verifyFile(w.out.File, w.temp, w.store.group)
	if err != nil {
		return err
	}
	if got.Index != w.meta.Index || got.Term != w.meta.Term || got.ConfigurationIndex != w.meta.ConfigurationIndex {
		return &CorruptionError{Path: w.temp, Reason: fmt.Sprintf(
			"is of index %d, term %d, configuration index %d; announced were %d, %d, %d",
			got.Index, got.Term, got.ConfigurationIndex, w.meta.Index, w.meta.Term, w.meta.ConfigurationIndex)}
	}
	w.meta = got
	return nil
}

// Abort removes the unfinished file. After Commit or Abort it returns ErrClosed.
func (w *Writer) Abort() error {
	if w.closed {
		return ErrClosed
	}
	w.closed = true
	w.store.release(w.name)
	return errors.Join(w.out.File.Close(), w.store.fs.Remove(w.temp))
}

// checkMeta refuses values that do not fit into the header's fields.
func checkMeta(m Meta) error {
	if len(m.Configuration) > math.MaxInt32 || int(int32(m.Version)) != m.Version {
		return ErrTooLarge
	}
	return nil
}

func (s *Store) path(n name, suffix string) string {
	return filepath.Join(s.dir, n.String()+suffix)
}
