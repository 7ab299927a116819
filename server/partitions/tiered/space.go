package tiered

import "math"

// Space limits the copying that reclaims the space of deleted entries. A copy needs additional
// space until its original is deleted, and must not use what is reserved for snapshots.
type Space struct {
	Compact int64 // the bytes that the copy of a pack file may use
	Rewrite int64 // the bytes that rewritten packs may use
	Scarce  bool  // a disk is nearly full, so even a little garbage is worth reclaiming
}

// UnlimitedSpace returns the Space of a disk whose free space is unknown.
func UnlimitedSpace() Space { return Space{Compact: math.MaxInt64, Rewrite: math.MaxInt64} }

// LargestFile returns the size of the largest pack file, which bounds the space that compaction needs.
func (s *Store) LargestFile() int64 { return s.files.Stats().LargestFile }

// DiskBytes returns the size of the pack files, plus that of the packs that have no file yet.
func (s *Store) DiskBytes() int64 { return s.Unwritten() + s.files.Stats().Bytes }

func (s *Store) copySpace() Space {
	if p := s.packer.Load(); p != nil {
		return p.o.Node.CopySpace()
	}
	return UnlimitedSpace()
}
