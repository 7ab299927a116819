package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/millrace-io/millrace/storage/vfs"
)

// maxFile limits how many bytes are read from a file.
const maxFile = 4 << 20

// checksum returns the CRC32C of a value in JSON. The value must consist of strings and numbers.
func checksum(v any) string {
	b, _ := json.Marshal(v) // cannot fail for such a value
	return fmt.Sprintf("%08x", crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// readWhole returns the contents of a small file in the data directory, or nil if it does not exist.
func readWhole(fsys vfs.FS, dir, name string) ([]byte, error) {
	f, err := fsys.OpenFile(filepath.Join(dir, name), os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, 0, maxFile))
}

// saveWhole atomically replaces a small JSON file in the data directory. The new file is durable on return.
func saveWhole(fsys vfs.FS, dir, name string, v any) error {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	path := filepath.Join(dir, name)
	if err := writeSynced(fsys, path+".tmp", append(b, '\n')); err != nil {
		return err
	}
	if err := fsys.Rename(path+".tmp", path); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

func writeSynced(fsys vfs.FS, path string, b []byte) error {
	f, err := fsys.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(b, 0)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
