package vfs

// overwriting compares how a file is overwritten with how a new file would be after Allocate. The
// two differ only on btrfs, for a file that an earlier version created, or after a change of the
// data profile.
type overwriting uint8

const (
	likeNewFile   overwriting = iota
	needsSpace                // the file has copy-on-write, and a new file would not
	unsafeInPlace             // the file lacks copy-on-write, but its data may have several copies
)

func overwritingOf(f File) overwriting {
	if o, ok := f.(interface{ overwriting() overwriting }); ok {
		return o.overwriting()
	}
	return likeNewFile
}

// Reusable reports whether f is as safe to overwrite as a new file after Allocate. On btrfs, a file
// is not if it has copy-on-write and a new file would not, as after version 0.6.0 or older, or if it
// lacks copy-on-write although btrfs keeps several copies of it. Neither is a file with a second
// hard link, whose content belongs to a copy too.
func Reusable(f File) bool { return overwritingOf(f) == likeNewFile && Links(f) <= 1 }

func (f *watchedFile) overwriting() overwriting {
	defer f.fs.end(f.fs.begin(0))
	return overwritingOf(f.inner)
}
