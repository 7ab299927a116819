package tiered

import (
	"encoding/binary"
	"errors"
	"runtime"
	"slices"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/streams"
)

// For a backup or another data directory, a pack is encoded as its key (32 bytes, as in a file), its size (uvarint), the length of its
// IDs (uvarint), its IDs, and its entries.

var errTransfer = errors.New("a pack does not match its key")

// AppendPack appends the encoding of a pack, for an Import. It bypasses the cache. Its error is a *streams.PackError.
func AppendPack(b []byte, p *streams.Pack) ([]byte, error) {
	ids, entries := p.Halves(nil, nil)
	if entries == nil {
		at, ok := p.Place().(location)
		err := streams.ErrNoPlace
		if ok {
			ids, err = at.read(streams.PackIDs)
			if err == nil {
				entries, err = at.read(streams.PackEntries)
			}
		}
		if err != nil {
			return b, &streams.PackError{Number: p.Number(), Err: err}
		}
	}
	b = binary.AppendUvarint(keyOf(p).Append(b), uint64(p.Size()))
	return append(append(binary.AppendUvarint(b, uint64(len(ids))), ids...), entries...), nil
}

// WritePacks calls write once for each pack of a state, encoded by AppendPack, with one pack in memory at a time. If named is not nil,
// it is called first with the pack's name (its encoded key), and returns true to skip the pack because a reference suffices.
func WritePacks(state *keyspace.View, named func(name []byte) bool, write func(pack []byte) error) (err error) {
	defer runtime.KeepAlive(state.Generation())
	var b []byte
	all := slices.CompactFunc(state.Packs(), func(a, b *streams.Pack) bool { return keyOf(a) == keyOf(b) })
	for i := 0; i < len(all) && err == nil; i++ {
		if named != nil && named(keyOf(all[i]).Append(nil)) {
			continue
		}
		b, err = AppendPack(b[:0], all[i])
		if err == nil {
			err = write(b)
		}
	}
	return err
}

// transferred is the decoded output of AppendPack.
type transferred struct {
	key          packs.Key
	size         int64
	ids, entries []byte
}

func parsePack(b []byte) (transferred, error) {
	k, rest, ok := packs.CutKey(b)
	d := decode.Reader{Rest: rest}
	size, ids := d.Uvarint(), d.Take(d.Uvarint())
	if !ok || d.Failed || streams.HashOfPack(d.Rest) != k.Hash {
		return transferred{}, errTransfer
	}
	return transferred{k, int64(size), ids, d.Rest}, nil
}

// Has reports whether the store has the named pack, without known damage.
func (s *Store) Has(name []byte) bool {
	k, _, ok := packs.CutKey(name)
	return ok && s.findIntact(k) != nil
}

// Import writes packs from another source into a Store. It is not safe for concurrent use.
type Import struct {
	file newFile
	seen map[packs.Key]struct{} // used if there is no store

	kept      []keyspace.NewPack // packs that are still in memory
	keptBytes int64
}

// NewImport returns an import into a store, which must not be swept meanwhile. If into is nil, the import only verifies the packs.
func NewImport(into *Store) *Import {
	return &Import{file: newFile{store: into, pace: packs.Pace{Alone: true}}, seen: map[packs.Key]struct{}{}}
}

// AtLevel lets the import use the formats of a feature level, so that the packs need no more space than at their source.
func (im *Import) AtLevel(level uint32) {
	if im.file.store != nil {
		im.file.store.AtLevel(level)
	}
}

// Add adds a pack that was encoded by AppendPack.
func (im *Import) Add(b []byte) error {
	p, err := parsePack(b)
	if err != nil {
		return err
	}
	if im.file.store == nil {
		im.seen[p.key] = struct{}{}
		return nil
	}
	if err := im.file.add(p.key, p.size, p.ids, p.entries); err != nil || !im.file.full() {
		return err
	}
	return im.Flush()
}

// Sections returns sections of a snapshot, as a replication.SectionReader does.
type Sections interface {
	Next() (kind uint8, body []byte, err error)
}

// Without returns a reader that omits the sections of one kind. Those sections are packs, and are added to the import.
func (im *Import) Without(from Sections, kind uint8) Sections { return withoutPacks{from, kind, im} }

type withoutPacks struct {
	from Sections
	kind uint8
	to   *Import
}

func (p withoutPacks) Next() (kind uint8, body []byte, err error) {
	for {
		kind, body, err = p.from.Next()
		if err != nil || kind != p.kind {
			return kind, body, err
		}
		if err := p.to.Add(body); err != nil {
			return 0, nil, err
		}
	}
}

// Keep writes packs that a state has just created to the import. Once maxKept bytes have accumulated, it makes them durable and
// releases their memory.
func (im *Import) Keep(made []keyspace.NewPack) error {
	for _, p := range made {
		ids, entries := p.Halves(nil, nil)
		if err := im.file.add(keyOf(p.Pack), p.Size(), ids, entries); err != nil {
			return err
		}
		im.kept, im.keptBytes = append(im.kept, p), im.keptBytes+p.Size()
	}
	if im.keptBytes < maxKept {
		return nil
	}
	kept := im.kept
	im.kept, im.keptBytes = nil, 0
	if err := im.Flush(); err != nil {
		return err
	}
	return im.file.store.Adopt(kept)
}

// maxKept is how many bytes of packs Keep leaves in memory.
const maxKept = 32 << 20

// Flush makes all added packs durable.
func (im *Import) Flush() error {
	defer clear(im.file.records)
	return im.file.commit()
}

// Adopt calls Flush and Store.Adopt for the packs of a restored state. Without a store, it only checks that none is missing.
func (im *Import) Adopt(state *keyspace.State) error {
	restored := state.TakePacks()
	if im.file.store != nil {
		if err := im.Flush(); err != nil {
			return err
		}
		return im.file.store.Adopt(restored)
	}
	var missing []keyspace.NewPack
	for _, p := range restored {
		if _, ok := im.seen[keyOf(p.Pack)]; !ok {
			missing = append(missing, p)
		}
	}
	return Missing(missing)
}

// Abort removes what was not flushed.
func (im *Import) Abort() error { return im.file.abort() }

// Close removes what was not flushed, and closes the store.
func (im *Import) Close() error {
	if im.file.store == nil {
		return nil
	}
	return errors.Join(im.file.abort(), im.file.store.Close())
}
