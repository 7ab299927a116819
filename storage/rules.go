package storage

import (
	"errors"
	"io/fs"
	"path/filepath"
)

const (
	// rules020File is an empty file that marks a data directory upgraded from version 0.2.0 or older, in which version 0.3.0 never
	// ran. A joining node inherits it.
	rules020File = "rules-0.2.0"
	// historyDirectory is created at startup by version 0.3.0 and later.
	historyDirectory = "history"
)

// FromBefore030 reports whether the directory was upgraded from version 0.2.0 or older without passing through 0.3.0. Versions 0.2.0
// and 0.3.0 write identical bytes for some log entries of feature level 2, but apply them differently.
func (d *DataDir) FromBefore030() bool {
	return d.has(rules020File) || d.has(bootFile) && !d.has(historyDirectory)
}

// RecordOrigin persists and returns the result of FromBefore030. It must be called before NextBoot.
func (d *DataDir) RecordOrigin() (before030 bool, err error) {
	before030 = d.FromBefore030()
	if before030 && !d.has(rules020File) {
		err = d.WriteAtomic(rules020File, nil)
	}
	return before030, err
}

func (d *DataDir) has(name string) bool {
	_, err := d.fs.Stat(filepath.Join(d.dir, name))
	return !errors.Is(err, fs.ErrNotExist)
}
