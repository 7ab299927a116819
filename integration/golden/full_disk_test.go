package golden

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// On a nearly full disk, the oldest directories either reach the floor, or the node asks for space. No data is lost in either case.
func TestOldestDataDirsOpenOnANearlyFullDisk(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it checks formats")
	t.Parallel()
	for _, release := range releases(t)[:2] {
		for _, free := range []int64{0, 64 << 10, 1200 << 10, 4 << 20} {
			t.Run(fmt.Sprint(filepath.Base(release), "/free=", free), func(t *testing.T) {
				dir := t.TempDir()
				m := newMachine(kinds[0], dir, unpack(t, filepath.Join(release, "alone.tar.zst"), dir))
				disk := inMemory(t, dir)
				m.disk = disk
				disk.SetLimit(disk.Used() + free)
				n := m.launch(t, 0)
				select {
				case <-n.Ready:
				case <-n.Done:
					if n.Err == nil || !strings.Contains(n.Err.Error(), "space") || free >= 4<<20 {
						t.Fatalf("the node ends with %v", n.Err)
					}
					disk.SetLimit(disk.Used() + 4<<20)
					n = m.start(t)[0]
				}
				disk.SetLimit(disk.Used() + 4<<20) // a read that finds an expired key is logged
				awaitWrites(t, n.Addr)
				askRaised(t, filepath.Join(release, "alone.txt"), n.Addr)
				m.stop(t, []*running{n})
			})
		}
	}
}

// awaitWrites waits until a node has logged a command that changes no key.
func awaitWrites(t *testing.T, addr string) {
	c := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: patience})
	defer c.Close()
	waittest.Until(t, "the node accepts writes", func() bool {
		return c.Eval(t.Context(), "return redis.call('del', KEYS[1])", []string{"absent"}).Err() == nil
	})
}

// inMemory returns a disk with a copy of a directory.
func inMemory(t *testing.T, dir string) *vfs.Mem {
	disk := vfs.NewMem()
	must.OK(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return disk.MkdirAll(path, 0o700)
		}
		f := must.Get(disk.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600))(t)
		must.Get(f.WriteAt(must.Get(os.ReadFile(path))(t), 0))(t)
		return f.Close()
	}))
	return disk
}
