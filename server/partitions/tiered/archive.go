package tiered

import (
	"context"
	"errors"

	"github.com/millrace-io/millrace/storage/packs"
)

// Archive reads packs (immutable blocks of cold stream entries) from the node's backups.
type Archive interface {
	// Available reports whether the node has an archive, and Follows whether it is a standby, which can rebuild any pack from the log.
	Available() bool
	Follows() bool
	// Check returns an error if the archived log is missing or cannot be listed, as on an unmounted volume.
	Check(context.Context) error
	// Pack returns the named pack, in the encoding of AppendPack.
	Pack(ctx context.Context, name []byte) ([]byte, error)
}

// RepairFrom sets the archive from which packs are fetched if no node has them. It must be called before the first Adopt.
func (s *Store) RepairFrom(a Archive) { s.archive = a }

func (s *Store) hasArchive() bool { return s.archive != nil && s.archive.Available() }

// reachable returns the other nodes that may answer now.
func (s *Store) reachable() []uint64 {
	if s.others == nil {
		return nil
	}
	return s.others.Reachable()
}

func (s *Store) fetchArchived(ctx context.Context, k packs.Key) (packs.Copy, error) {
	b, err := s.archive.Pack(ctx, k.Append(nil))
	if err != nil {
		return packs.Copy{}, err
	}
	p, err := parsePack(b)
	if err != nil || p.key != k {
		return packs.Copy{}, errors.Join(err, errTransfer)
	}
	return packs.NewCopy(s.content(k, p.size, p.ids, p.entries)), nil
}
