package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/backup"
	"github.com/millrace-io/millrace/internal/backup/store"
)

const (
	logPrefix   = "log-"
	packsPrefix = "packs-"
)

// ErrNone is returned by Find for a place without an archive.
var ErrNone = errors.New("it has no backup with a log behind it: backup-log makes one")

// Place is where archives are, and what is needed to use them.
type Place struct {
	Address string
	store.Options
	Keys backup.Keys
}

// Archive is one archive of a Place. Any goroutine may use it.
type Archive struct {
	Place
	ID                  string
	backups, log, packs store.Store
}

// Open returns the archive with an id, which need not exist yet.
func (p Place) Open(id string) (a *Archive, err error) {
	a = &Archive{Place: p, ID: id}
	if a.backups, err = p.below("", false); err != nil {
		return nil, err
	}
	if a.log, err = p.below(logPrefix+id, true); err != nil {
		return nil, err
	}
	a.packs, err = p.below(packsPrefix+id, false)
	return a, err
}

func (p Place) below(folder string, strict bool) (store.Store, error) {
	p.Below, p.Strict = folder, strict
	return store.Open(p.Address, p.Options)
}

// Find returns the archive with an id, or with "" the only one of the place. It has a backup with a log behind it.
func (p Place) Find(ctx context.Context, id string) (*Archive, error) {
	ids := []string{strings.TrimPrefix(id, logPrefix)}
	if id == "" {
		var err error
		if ids, err = p.owners(ctx); err != nil {
			return nil, err
		}
	}
	var found []*Archive
	var texts []string
	damaged := Unusable{}
	for _, id := range ids {
		a, err := p.Open(id)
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
	return nil, fmt.Errorf("it has %d archives, choose one with --backup-chain: %s", len(found), strings.Join(texts, "; "))
}

// owners returns the ids in the names of all backups.
func (p Place) owners(ctx context.Context) (ids []string, err error) {
	top, err := p.below("", false)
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
