package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/store"
)

const (
	logPrefix   = "log-"
	packsPrefix = "packs-"
)

// ErrNone is returned by Find for a location without an archive.
var ErrNone = errors.New("no backup with an archived log found: enable backup-log to create one")

// Location is a location that holds archives, with the options and keys needed to access them.
type Location struct {
	Address string
	store.Options
	Keys backup.Keys
}

// Archive is one archive at a Location. It is safe for concurrent use.
type Archive struct {
	Location
	ID                  string
	backups, log, packs store.Store
}

// Open returns the archive with the given ID, which need not exist yet.
func (l Location) Open(id string) (a *Archive, err error) {
	a = &Archive{Location: l, ID: id}
	if a.backups, err = l.openSubdir("", false); err != nil {
		return nil, err
	}
	if a.log, err = l.openSubdir(logPrefix+id, true); err != nil {
		return nil, err
	}
	a.packs, err = l.openSubdir(packsPrefix+id, false)
	return a, err
}

func (l Location) openSubdir(dir string, strict bool) (store.Store, error) {
	l.Below, l.Strict = dir, strict
	return store.Open(l.Address, l.Options)
}

// Find returns the archive with the given ID, or the location's only archive if id is empty. The archive must have a backup from which
// its log can be replayed.
func (l Location) Find(ctx context.Context, id string) (*Archive, error) {
	ids := []string{strings.TrimPrefix(id, logPrefix)}
	if id == "" {
		var err error
		if ids, err = l.owners(ctx); err != nil {
			return nil, err
		}
	}
	var found []*Archive
	var texts []string
	damaged := Unusable{}
	for _, id := range ids {
		a, err := l.Open(id)
		if err != nil {
			return nil, err
		}
		switch newest, err := a.NewestExcept(ctx, nil, damaged); {
		case err == nil:
			found, texts = append(found, a), append(texts, fmt.Sprintf("%s, last backup %s", id, newest.Log.Time.Local().Format(time.DateTime)))
		case !errors.Is(err, ErrNone):
			return nil, err
		}
	}
	switch {
	case len(found) == 0 && len(damaged) > 0:
		return nil, fmt.Errorf("%w. %w", ErrNone, damaged.Last())
	case len(found) == 0:
		return nil, ErrNone
	case len(found) == 1:
		return found[0], nil
	}
	return nil, fmt.Errorf("found %d archives; select one with --backup-chain: %s", len(found), strings.Join(texts, "; "))
}

// owners returns the distinct cluster or archive IDs in the names of all backups.
func (l Location) owners(ctx context.Context) (ids []string, err error) {
	top, err := l.openSubdir("", false)
	if err != nil {
		return nil, err
	}
	files, err := top.List(ctx, "")
	for _, f := range files {
		if name, ok := backup.ParseName(f.Name); ok {
			ids = append(ids, name.Of)
		}
	}
	return slices.Compact(ids), err
}
