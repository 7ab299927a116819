package partitions

import (
	"context"
	"fmt"
)

// supply implements replication.Options.Supply. When the node has the packs of one snapshot there may be a newer one. Then it has to
// be faster than the clients, and leaves out its pauses.
func (s *Set) supply(ctx context.Context, pt *Partition, node uint64) (supplied uint64, err error) {
	for {
		index, _ := pt.snapshots.Newest()
		names := pt.named.of(index)
		if len(names) == 0 || index == supplied {
			return index, nil
		}
		if err := s.o.Disk.Shelf.Supply(ctx, node, uint32(pt.group.ID()), index, names, supplied != 0); err != nil {
			return 0, err
		}
		supplied = index
	}
}

// refuse implements replication.Options.Refuse. A replica that can't write its packs takes no entries, as its memory would fill: it
// can't refuse the clients of other nodes.
func (s *Set) refuse(bytes int64) error {
	if err := s.o.Disk.Shelf.Stuck(); err != nil {
		return fmt.Errorf("MISCONF Millrace can't write old entries to its disk, data is safe but changes are refused: %w", err)
	}
	return s.o.Disk.Refuse(bytes)
}
