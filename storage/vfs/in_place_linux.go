package vfs

import "golang.org/x/sys/unix"

// noCOW is the inode flag FS_NOCOW_FL.
const noCOW = 0x00800000

// btrfsFlags returns the inode flags of a file, or false unless it is on btrfs.
func btrfsFlags(fd int) (flags uint32, ok bool) {
	var fs unix.Statfs_t
	if unix.Fstatfs(fd, &fs) != nil || uint32(fs.Type) != unix.BTRFS_SUPER_MAGIC {
		return 0, false
	}
	flags, err := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
	return flags, err == nil
}

// overwriteInPlace disables copy-on-write for an empty file on btrfs. Otherwise allocated blocks could be
// written only once, and a later write would fail on a full disk.
func overwriteInPlace(fd int) {
	if flags, ok := btrfsFlags(fd); ok {
		_ = unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags|noCOW)) // the file works without it
	}
}

func (o *osFile) copiesOnWrite() (copies bool) {
	_ = o.raw.Control(func(fd uintptr) { // a closed file is not written again
		flags, ok := btrfsFlags(int(fd))
		copies = ok && flags&noCOW == 0
	})
	return copies
}
