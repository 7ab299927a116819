//go:build linux

package vfs

import "testing"

func TestCopyOnWriteIsOffOnlyForASingleCopyOfData(t *testing.T) {
	const (
		data, system, metadata                        = 1, 2, 4
		raid0, raid1, dup, raid10, raid5, raid6, both = 8, 16, 32, 64, 128, 256, data | metadata
		globalReserve                                 = 1 << 49
		noAtime                                       = 0x80 // an unrelated inode flag
	)
	for _, row := range []struct {
		name        string
		blockGroups []uint64
		single      bool
	}{
		{"one disk", []uint64{data, system | dup, metadata | dup, globalReserve}, true},
		{"mixed block groups", []uint64{system, both}, true},
		{"RAID0", []uint64{data | raid0, metadata | raid1}, true},
		{"RAID1", []uint64{data | raid1, metadata | raid1}, false},
		{"RAID1 after a degraded mount", []uint64{data, data | raid1}, false},
		{"DUP", []uint64{both | dup}, false},
		{"RAID10", []uint64{data | raid10}, false},
		{"RAID5", []uint64{data | raid5}, false},
		{"RAID6", []uint64{data | raid6}, false},
		{"a future profile", []uint64{data | 1<<20}, false},
		{"no data yet", []uint64{metadata}, false},
		{"unknown", nil, false},
	} {
		t.Run(row.name, func(t *testing.T) {
			wantFlags := uint32(noAtime)
			want := map[uint32]overwriting{noAtime: likeNewFile, noAtime | noCOW: unsafeInPlace}
			if row.single {
				wantFlags |= noCOW
				want = map[uint32]overwriting{noAtime: needsSpace, noAtime | noCOW: likeNewFile}
			}
			for flags, how := range want {
				f := btrfsFile{flags, row.blockGroups}
				if got := f.wantedFlags(); got != wantFlags {
					t.Errorf("a new file with flags %#x gets %#x, want %#x", flags, got, wantFlags)
				}
				if got := f.overwriting(); got != how {
					t.Errorf("an existing file with flags %#x is classified as %d, want %d", flags, got, how)
				}
			}
		})
	}
}

func TestCompressionGivesWayToOverwriting(t *testing.T) {
	const compress, noCompress, raid1 = 0x4, 0x400, 16
	for _, flags := range []uint32{compress, noCompress} {
		if got := (btrfsFile{flags, []uint64{blockGroupData}}).wantedFlags(); got != noCOW {
			t.Errorf("a single copy with flags %#x gets %#x", flags, got)
		}
		if got := (btrfsFile{flags, []uint64{blockGroupData | raid1}}).wantedFlags(); got != flags {
			t.Errorf("a mirrored file with flags %#x gets %#x", flags, got)
		}
	}
}
