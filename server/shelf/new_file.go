package shelf

import (
	"errors"

	"github.com/millrace-io/millrace/storage/packs"
)

// newFile is a file that is begun with the first pack that the store lacks. A start makes packs again that have a file already.
// After an error nothing of it is left.
type newFile struct {
	shelf   *Shelf
	pace    packs.Pace
	w       *packs.Writer               // nil: not begun
	records map[packs.Key]*packs.Record // of the packs that were added; nil until commit for those in this file
}

func (f *newFile) add(k packs.Key, size int64, ids, entries []byte) (err error) {
	if _, added := f.records[k]; added {
		return nil
	}
	if f.records == nil {
		f.records = map[packs.Key]*packs.Record{}
	}
	if f.records[k] = f.shelf.store.Find(k); f.records[k] != nil {
		return nil
	}
	if f.w == nil {
		if f.w, err = f.shelf.store.Create(f.pace); err != nil {
			return err
		}
	}
	if err := f.w.Add(k, size, ids, entries); err != nil {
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
	}
	f.w = nil
	return nil
}

func (f *newFile) abort() error {
	w := f.w
	if f.w = nil; w == nil {
		return nil
	}
	return w.Abort()
}
