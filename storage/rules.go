package storage

import (
	"errors"
	"io/fs"
	"path/filepath"
)

const (
	// rules020File marks a directory that version 0.3.0 has not run in. It is empty.
	rules020File = "rules-0.2.0"
	// historyDirectory is created at the start by every version from 0.3.0 on.
	historyDirectory = "history"
)

// FromBefore030 reports whether the directory came from version 0.2.0 or older without passing through 0.3.0. These two versions
// apply some log entries of level 2 differently, and write the same bytes for them.
func (f *Folder) FromBefore030() bool {
	return f.has(rules020File) || f.has(bootFile) && !f.has(historyDirectory)
}

// RecordOrigin makes the result of FromBefore030 permanent, and returns it. It must be called before NextBoot.
func (f *Folder) RecordOrigin() (before030 bool, err error) {
	before030 = f.FromBefore030()
	if before030 && !f.has(rules020File) {
		err = f.WriteWhole(rules020File, nil)
	}
	return before030, err
}

func (f *Folder) has(name string) bool {
	_, err := f.fs.Stat(filepath.Join(f.dir, name))
	return !errors.Is(err, fs.ErrNotExist)
}
