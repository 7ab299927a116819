package standby

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/vfs"
)

const (
	fileName   = "side.json"
	fileFormat = 1
	maxFile    = 4 << 20
)

// ErrDamaged is wrapped by the error for a corrupt side.json.
var ErrDamaged = errors.New("the file records whether the node may accept writes. Keep the data directory: it may hold acknowledged writes. " +
	"millrace recover copies its data to a new directory. A standby, or a node whose cluster runs without it, can start with an empty one instead")

// Position is a standby node's position in the archive.
type Position struct {
	Chain     string       `json:"chain"`
	File      uint64       `json:"file"`      // the number of the archive file that contains the recovery point, or of a later one
	Takeovers uint64       `json:"takeovers"` // the number of promotions up to the recovery point
	Moment    chain.Moment `json:"moment"`    // the recovery point; if it has no log indexes, the node must first restore a backup
}

// file is what side.json holds.
type file struct {
	Format   int       `json:"format"`
	Role     string    `json:"role"`
	Record   Record    `json:"record"`
	Position *Position `json:"position,omitempty"`
	Checksum string    `json:"checksum,omitempty"`
}

func (f file) sum() string {
	f.Checksum = ""
	b, _ := json.Marshal(f) // cannot fail for these fields
	return fmt.Sprintf("%08x", crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

func load(fsys vfs.FS, dir string) (f file, err error) {
	path := filepath.Join(dir, fileName)
	from, err := fsys.OpenFile(path, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return file{Role: meta.Leads}, nil
	} else if err != nil {
		return f, err
	}
	defer from.Close()
	content, err := io.ReadAll(io.NewSectionReader(from, 0, maxFile))
	if err != nil {
		return f, fmt.Errorf("read %s: %w", path, err)
	}
	switch err := json.NewDecoder(bytes.NewReader(content)).Decode(&f); {
	case err == nil && f.Format > fileFormat:
		return f, fmt.Errorf("%s has format %d, but this version supports up to %d: run the newer version that wrote it", path, f.Format, fileFormat)
	case err != nil || f.Checksum != f.sum():
		return f, fmt.Errorf("%s is damaged: %w", path, ErrDamaged)
	}
	return f, nil
}

func (f file) save(fsys vfs.FS, dir string) error {
	f.Format = fileFormat
	f.Checksum = f.sum()
	b, err := json.Marshal(f)
	if err != nil {
		return err
	}
	return storage.WriteAtomic(fsys, dir, fileName, append(b, '\n'))
}

// Prepare records the ID of the archive that a new data directory follows, or none if follows is "". It runs before the directory gets
// its identity, so that a crash never turns a new standby into a primary.
func Prepare(fsys vfs.FS, dir, follows string) error {
	if follows != "" {
		return file{Role: meta.Follows, Record: Record{Chain: follows}, Position: &Position{Chain: follows}}.save(fsys, dir)
	}
	if err := fsys.Remove(filepath.Join(dir, fileName)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
