package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"slices"

	"github.com/millrace-io/millrace/server/backup"
)

// Backup is a base backup: one whose header records where the replay of the archived log starts.
type Backup struct {
	Name string
	backup.Head
}

// Backups returns the names of the archive's backups, oldest first.
func (a *Archive) Backups(ctx context.Context) (names []backup.Name, err error) {
	files, err := a.backups.List(ctx, "")
	for _, f := range files {
		if name, ok := backup.ParseName(f.Name); ok && name.Of == a.ID {
			names = append(names, name)
		}
	}
	return names, err
}

// Newest returns the newest base backup for which fits returns true; a nil fits accepts any. It returns ErrNone if there is none.
func (a *Archive) Newest(ctx context.Context, fits func(*backup.Link) bool) (*Backup, error) {
	return a.NewestExcept(ctx, fits, Unusable{})
}

// Unusable maps the name of each backup that can't be restored to the reason.
type Unusable map[string]error

// Last returns the error of the backup whose name sorts last, prefixed with that name. u must not be empty.
func (u Unusable) Last() error {
	name := slices.Max(slices.Collect(maps.Keys(u)))
	return fmt.Errorf("%s: %w", name, u[name])
}

// NewestExcept is like Newest, but skips the backups in except. It adds backups with a corrupt header to except.
func (a *Archive) NewestExcept(ctx context.Context, fits func(*backup.Link) bool, except Unusable) (*Backup, error) {
	names, err := a.Backups(ctx)
	if err != nil {
		return nil, err
	}
	return a.first(ctx, slices.Backward(names), fits, except)
}

// Oldest returns the backup from which the replay of the archived log starts earliest. It returns ErrNone if there is none.
func (a *Archive) Oldest(ctx context.Context) (*Backup, error) {
	names, err := a.Backups(ctx)
	if err != nil {
		return nil, err
	}
	return a.oldestOf(ctx, names, nil, Unusable{})
}

func (a *Archive) oldestOf(ctx context.Context, names []backup.Name, fits func(*backup.Link) bool, except Unusable) (oldest *Backup, err error) {
	// A scheduled backup is named after the start of its time slot, which may be much earlier than the backup itself. Names are
	// therefore in chronological order only among the scheduled backups, and among the unscheduled ones.
	for _, extra := range []bool{false, true} {
		ofKind := slices.DeleteFunc(slices.Clone(names), func(n backup.Name) bool { return n.Extra != extra })
		switch b, err := a.first(ctx, slices.All(ofKind), fits, except); {
		case errors.Is(err, ErrNone):
		case err != nil:
			return nil, err
		case oldest == nil || b.Log.File < oldest.Log.File:
			oldest = b
		}
	}
	if oldest == nil {
		return nil, ErrNone
	}
	return oldest, nil
}

func (a *Archive) first(ctx context.Context, names iter.Seq2[int, backup.Name], fits func(*backup.Link) bool, except Unusable) (*Backup, error) {
	for _, name := range names {
		if except[name.String()] != nil {
			continue
		}
		h, err := a.headOf(ctx, name.String())
		switch {
		case errors.Is(err, fs.ErrNotExist): // try the next backup
		case errors.Is(err, backup.ErrDamaged), errors.Is(err, backup.ErrNotABackup):
			except[name.String()] = err
		case err != nil:
			return nil, fmt.Errorf("%s: %w", name, err)
		case h.Log != nil && h.Log.Chain == a.ID && (fits == nil || fits(h.Log)):
			return &Backup{name.String(), h}, nil
		}
	}
	return nil, ErrNone
}

func (a *Archive) headOf(ctx context.Context, name string) (backup.Head, error) {
	file, err := a.backups.Open(ctx, name)
	if err != nil {
		return backup.Head{}, err
	}
	defer file.Close()
	h, _, err := backup.Peek(file)
	return h, err
}

// OpenBackup opens a backup for reading.
func (a *Archive) OpenBackup(ctx context.Context, name string) (io.ReadCloser, error) {
	return a.backups.Open(ctx, name)
}

// SelfContained converts a backup from this location to a self-contained one: decrypted, and with its packs inline.
func (l Location) SelfContained(ctx context.Context, file io.Reader) (io.ReadCloser, error) {
	from, err := l.NewReader(ctx, file, nil)
	if err != nil {
		return nil, err
	}
	h := from.Head()
	h.Key, h.PacksIn = "", ""
	return backup.Piped(h, func(to *backup.Writer) error {
		for {
			number, index, err := from.Partition()
			if err == io.EOF {
				return nil
			}
			if err == nil {
				err = to.Partition(number, index)
			}
			for err == nil {
				var kind uint8
				var body []byte
				kind, body, err = from.Next()
				if err == nil {
					err = to.Section(kind, body)
				}
			}
			if err != io.EOF {
				return err
			}
		}
	}), nil
}
