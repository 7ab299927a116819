package archive

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/store"
)

// MinAge is the minimum time for which a file of the archived log is kept; see invariant 3 in the package documentation.
const MinAge = 10 * time.Minute

// Sweep removes the archived log files and packs that no backup in the store needs. It keeps packs written after the time busy,
// because a backup in progress needs packs that no pack list references yet. logs is true if the log is still being archived.
func (a *Archive) Sweep(ctx context.Context, busy time.Time, logs bool) error {
	return errors.Join(a.sweepLog(ctx, logs), a.sweepPacks(ctx, busy))
}

func (a *Archive) sweepLog(ctx context.Context, logs bool) error {
	files, err := a.log.List(ctx, "")
	files = slices.DeleteFunc(files, func(f store.File) bool {
		_, ofChain := numberOf(f.Name)
		return !ofChain
	})
	if err != nil || len(files) == 0 {
		return err
	}
	needed := uint64(math.MaxUint64)
	switch oldest, err := a.Oldest(ctx); {
	case err == nil:
		needed = oldest.Log.File
	case !errors.Is(err, ErrNone):
		return err
	case logs:
		return nil // keep all files while the archive's first backup is pending
	}
	for _, f := range files[:len(files)-1] { // oldest first, so that the remaining files are contiguous
		if number, _ := numberOf(f.Name); number >= needed || time.Since(f.Written) < MinAge {
			break
		}
		if err := a.log.Remove(ctx, f.Name); err != nil {
			return err
		}
	}
	return nil
}

func (a *Archive) sweepPacks(ctx context.Context, busy time.Time) error {
	files, err := a.packs.List(ctx, "")
	if err != nil || len(files) == 0 {
		return err
	}
	backups, err := a.Backups(ctx)
	if err != nil {
		return err
	}
	needed := map[string]bool{}
	for _, f := range files {
		of, isList := strings.CutPrefix(f.Name, listPrefix)
		if !isList || f.Written.Before(busy) && !slices.ContainsFunc(backups, func(n backup.Name) bool { return strings.HasPrefix(of, n.String()) }) {
			continue
		}
		list, err := readAll(ctx, a.packs, f.Name)
		if err != nil {
			return err
		}
		for _, name := range append(strings.Fields(string(list)), f.Name) {
			needed[name] = true
		}
	}
	for _, f := range files {
		if !needed[f.Name] && f.Written.Before(busy) {
			if err := a.packs.Remove(ctx, f.Name); err != nil {
				return err
			}
		}
	}
	return nil
}
