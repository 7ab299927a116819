package tiered

import (
	"errors"

	"github.com/millrace-io/millrace/storage/packs"
)

// newFile is a pack file that is being written. It is created lazily, with the first pack that is not on disk yet, because log replay
// recreates packs that already have a file. After an error the file is removed.
type newFile struct {
	store   *Store
	pace    packs.Pace
	w       *packs.Writer               // nil until the file is created
	records map[packs.Key]*packs.Record // the added packs; the value is nil until commit for packs in this file
}

func (f *newFile) add(k packs.Key, size int64, ids, entries []byte) error {
	if _, added := f.records[k]; added {
		return nil
	}
	f.note(k, f.store.findVerified(k))
	if f.records[k] != nil {
		return nil
	}
	return f.write(func() error { return f.w.Add(f.store.content(k, size, ids, entries)) })
}

// findVerified is like findIntact, but reads the pack: its content is at hand now, and soon no longer.
func (s *Store) findVerified(k packs.Key) *packs.Record {
	r := s.findIntact(k)
	if r == nil {
		return nil
	}
	_, err := r.Copy()
	if !packs.IsDamage(err) {
		return r
	}
	s.noteDamage(damage{file: r.FileOf()}, err)
	return nil
}

// addCopy adds a pack even if the store has it, because the stored copy may be damaged.
func (f *newFile) addCopy(c packs.Copy) error {
	f.note(c.Key(), nil)
	return f.write(func() error { return f.w.AddCopy(c) })
}

func (f *newFile) note(k packs.Key, r *packs.Record) {
	if f.records == nil {
		f.records = map[packs.Key]*packs.Record{}
	}
	f.records[k] = r
}

func (f *newFile) write(add func() error) (err error) {
	if f.w == nil {
		if f.w, err = f.store.files.Create(f.pace); err != nil {
			return err
		}
	}
	if err := add(); err != nil {
		return errors.Join(err, f.abort())
	}
	return nil
}

func (f *newFile) full() bool { return f.w != nil && f.w.Full() }

func (f *newFile) commit() error {
	if f.w == nil {
		return nil
	}
	records, err := f.w.Commit()
	if err != nil {
		return errors.Join(err, f.abort())
	}
	for _, r := range records {
		f.records[r.Key()] = r
		if f.store.damaged.remove(damage{pack: r}) {
			f.store.repaired.Add(1)
		}
	}
	f.w = nil
	return nil
}

func (f *newFile) abort() error {
	w := f.w
	f.w = nil
	if w == nil {
		return nil
	}
	return w.Abort()
}
