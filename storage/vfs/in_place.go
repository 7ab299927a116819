package vfs

// CopiesOnWrite reports whether overwriting f needs new disk space, although that of a new file would
// not after Allocate. This is true of a file on btrfs that version 0.6.0 or older has created.
func CopiesOnWrite(f File) bool {
	c, ok := f.(interface{ copiesOnWrite() bool })
	return ok && c.copiesOnWrite()
}

func (f *watchedFile) copiesOnWrite() bool {
	defer f.fs.end(f.fs.begin(0))
	return CopiesOnWrite(f.inner)
}
