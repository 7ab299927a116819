package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/backup/store"
)

// Inventory describes which files of an archive are still in the store. It relies on file names, and does not verify the contents. The
// zero value assumes that nothing is missing.
type Inventory struct {
	From     uint64   // the archived log has no missing files from this file number on
	Unusable Unusable // backups that lack packs
	Files    int      // number of files listed
}

// TakeInventory lists the backups, the archived log up to the file with the header last, and the packs.
func (a *Archive) TakeInventory(ctx context.Context, last *chain.Head) (inv Inventory, err error) {
	names, err := a.Backups(ctx) // list backups first: the files that they need were written before them
	if err != nil {
		return inv, err
	}
	files, err := a.log.List(ctx, "")
	if err != nil {
		return inv, err
	}
	inv.From, err = a.intactFrom(ctx, files, last)
	if err != nil {
		return inv, err
	}
	packs, err := a.packs.List(ctx, "")
	if err != nil {
		return inv, err
	}
	inv.Files = len(names) + len(files) + len(packs)
	inv.Unusable, err = a.lackingPacks(ctx, names, packs)
	return inv, err
}

// intactFrom returns the lowest file number from which the archived log is complete up to last.
func (a *Archive) intactFrom(ctx context.Context, files []store.File, last *chain.Head) (uint64, error) {
	from := last.Number + 1
	for _, f := range slices.Backward(files) {
		if number, ok := numberOf(f.Name); ok && number == from-1 {
			from = number
		}
	}
	takeover := last.Takeover.File
	if takeover == 0 || takeover < from {
		return from, nil
	}
	h, err := a.Head(ctx, takeover)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, chain.ErrDamaged):
	case err != nil:
		return 0, err
	case h.TakesOver() && h.Takeover.Time.Equal(last.Takeover.Time):
		return from, nil
	}
	return takeover + 2, nil // a slow write replaced the promotion's file; skip the next file too, whose stored hash of it no longer matches
}

// lackingPacks returns the backups that reference a pack which is not among files.
func (a *Archive) lackingPacks(ctx context.Context, names []backup.Name, files []store.File) (Unusable, error) {
	has, unusable := make(map[string]bool, len(files)), Unusable{}
	lists := map[string][]string{} // pack lists by backup name
	for _, f := range files {
		has[f.Name] = true
		if of, isList := strings.CutPrefix(f.Name, listPrefix); isList {
			of = of[:max(strings.LastIndexByte(of, '.'), 0)]
			lists[of] = append(lists[of], f.Name)
		}
	}
	for _, name := range names {
		missing, err := a.missingPack(ctx, name.String(), lists[name.String()], has)
		if errors.Is(err, fs.ErrNotExist) { // removed concurrently
			continue
		}
		if err != nil {
			return nil, err
		}
		if missing != "" {
			unusable[name.String()] = fmt.Errorf("%s%s/%s is missing", packsPrefix, a.ID, missing)
		}
	}
	return unusable, nil
}

// missingPack returns the first file that a backup needs and the store lacks, or "" if there is none.
func (a *Archive) missingPack(ctx context.Context, name string, lists []string, has map[string]bool) (string, error) {
	if len(lists) == 0 {
		h, err := a.headOf(ctx, name)
		if errors.Is(err, backup.ErrDamaged) || errors.Is(err, backup.ErrNotABackup) {
			err = nil // a corrupt header is not a missing pack; Usable skips such a backup
		}
		if h.PacksIn == "" {
			return "", err
		}
		return listPrefix + name, nil
	}
	for _, list := range lists {
		text, err := readAll(ctx, a.packs, list)
		if err != nil {
			return "", err
		}
		for pack := range strings.FieldsSeq(string(text)) {
			if !has[pack] {
				return pack, nil
			}
		}
	}
	return "", nil
}

// Usable describes the backups from which a restore can replay the archived log.
type Usable struct {
	Oldest *Backup  // nil if no backup is usable
	Newest *Backup  // newest usable backup after the last gap in the archived log, or nil
	Names  []string // all backups, usable or not
	Kept   int      // how many of Names count toward backup-keep
}

// Usable finds the backups that are usable according to an inventory. since is the number of the last file with a gap.
func (a *Archive) Usable(ctx context.Context, inv Inventory, since uint64) (u Usable, err error) {
	names, err := a.Backups(ctx)
	if err != nil {
		return u, err
	}
	for _, name := range names {
		u.Names = append(u.Names, name.String())
		if !name.Extra {
			u.Kept++
		}
	}
	except := Unusable{}
	maps.Copy(except, inv.Unusable)
	u.Oldest, err = a.oldestOf(ctx, names, func(l *backup.Link) bool { return l.File >= inv.From }, except)
	if err == nil {
		u.Newest, err = a.first(ctx, slices.Backward(names), func(l *backup.Link) bool { return l.File >= max(inv.From, since) }, except)
	}
	if errors.Is(err, ErrNone) {
		err = nil
	}
	return u, err
}
