package vfs

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// Constants of linux/fs.h, linux/btrfs.h and linux/btrfs_tree.h.
const (
	noCOW          = 0x00800000 // FS_NOCOW_FL
	compression    = 0x00000404 // FS_COMPR_FL and FS_NOCOMP_FL, which btrfs does not combine with noCOW
	btrfsSpaceInfo = 0xc0109414 // BTRFS_IOC_SPACE_INFO, which needs no privileges

	blockGroupData     = 1 << 0
	blockGroupMetadata = 1 << 2
	blockGroupRAID0    = 1 << 3
)

// btrfsFile is what determines whether a file on btrfs should have copy-on-write.
type btrfsFile struct {
	flags       uint32   // of the inode
	blockGroups []uint64 // the flags of each kind of block group in the file system; nil if unknown
}

// statBtrfs returns false unless the file is on btrfs.
func statBtrfs(fd int) (f btrfsFile, ok bool) {
	var fs unix.Statfs_t
	if unix.Fstatfs(fd, &fs) != nil || uint32(fs.Type) != unix.BTRFS_SUPER_MAGIC {
		return f, false
	}
	flags, err := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
	return btrfsFile{flags, blockGroups(fd)}, err == nil
}

// blockGroups returns the flags of the rows of "btrfs filesystem df", or nil after an error.
func blockGroups(fd int) (flags []uint64) {
	var args struct {
		slots, filled uint64
		spaces        [64]struct{ flags, _, _ uint64 } // btrfs has 4 types with 9 profiles
	}
	args.slots = uint64(len(args.spaces))
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), btrfsSpaceInfo, uintptr(unsafe.Pointer(&args)))
	if errno != 0 || args.filled >= args.slots {
		return nil
	}
	for _, space := range args.spaces[:args.filled] {
		flags = append(flags, space.flags)
	}
	return flags
}

// singleCopy reports whether all data is known to have exactly one copy.
func (f btrfsFile) singleCopy() bool {
	known := false
	for _, flags := range f.blockGroups {
		if flags&blockGroupData == 0 {
			continue
		}
		if flags&^(blockGroupData|blockGroupMetadata|blockGroupRAID0) != 0 {
			return false
		}
		known = true
	}
	return known
}

// wantedFlags returns the inode flags for a file that will be overwritten. With copy-on-write,
// allocated blocks can be written only once, and a later write fails on a full disk. Without it,
// the file has no checksums, so btrfs cannot tell a stale copy from a current one: after a disk was
// absent, reads can return old data, even after a scrub. So a flag inherited from the directory is
// cleared too.
func (f btrfsFile) wantedFlags() uint32 {
	if f.singleCopy() {
		return f.flags&^compression | noCOW
	}
	return f.flags &^ noCOW
}

func (f btrfsFile) overwriting() overwriting {
	switch {
	case f.flags == f.wantedFlags():
		return likeNewFile
	case f.singleCopy():
		return needsSpace
	}
	return unsafeInPlace
}

// chooseCopyOnWrite gives an empty file on btrfs its wantedFlags. The file also works without them.
func chooseCopyOnWrite(fd int) {
	if f, ok := statBtrfs(fd); ok && f.flags != f.wantedFlags() {
		if f.flags&compression != 0 { // btrfs also rejects a change that clears them and sets noCOW at once
			_ = unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(f.flags&^compression))
		}
		_ = unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(f.wantedFlags()))
	}
}

func (o *osFile) overwriting() (how overwriting) {
	_ = o.raw.Control(func(fd uintptr) { // a closed file is not written again
		if f, ok := statBtrfs(int(fd)); ok {
			how = f.overwriting()
		}
	})
	return how
}
