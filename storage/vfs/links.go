package vfs

// Links returns the number of a file's names, or 0 if that is unknown. A file that still has one after
// it was unlinked belongs to a copy, such as one from cp -al, and must not be changed.
func Links(f File) int {
	if l, ok := f.(interface{ links() int }); ok {
		return l.links()
	}
	return 0
}

func (f *watchedFile) links() int {
	defer f.fs.end(f.fs.begin(0))
	return Links(f.inner)
}
