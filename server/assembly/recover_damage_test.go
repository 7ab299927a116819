package assembly

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/log"
)

func TestRecoverRefuses(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	first := start(t, disk)
	c := dial(t, first)
	for range 20 {
		c.Must(t, "XADD s * f "+strings.Repeat("x", 1000))
	}
	must.OK(t, first.stop(t))
	p := start(t, disk) // begins another segment, which says where the first one ends
	if _, err := recoverOn(t, disk, newDir, servertest.DataDir); !errors.Is(err, storage.ErrInUse) {
		t.Errorf("a directory in use: %v", err)
	}
	must.OK(t, p.stop(t))
	segment := filepath.Join(servertest.DataDir, "log", "000001.seg")
	for name, hurt := range map[string]func(b []byte) []byte{
		"one flipped byte": func(b []byte) []byte {
			b[bytes.Index(b, []byte("xxxxxxxx"))]++
			return b
		},
		"cut": func(b []byte) []byte { return b[:len(b)/2] },
	} {
		image := disk.KillProcess()
		writeFile(t, image, segment, hurt(readFile(t, image, segment)))
		_, err := recoverOn(t, image, newDir, servertest.DataDir)
		var damage *log.DamageError
		if !errors.As(err, &damage) || damage.Path != segment || !strings.Contains(err.Error(), "restore a backup") {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := image.Stat(newDir); err == nil {
			t.Errorf("%s: there is a new directory", name)
		}
	}
	recovered(t, disk, servertest.DataDir)
}

// A write that was torn by a crash was never acknowledged: recover passes over it as a start does.
func TestRecoverPassesOverATornEnd(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, disk)
	dial(t, p).Must(t, "SET k v")
	want := fmt.Sprint(p.hashes())
	image := disk.KillProcess()
	report, err := log.Inspect(image, filepath.Join(servertest.DataDir, "log"), nil)
	must.OK(t, err)
	last := report.Segments[len(report.Segments)-1]
	b := readFile(t, image, last.Path)
	copy(b[last.End:], "half a write")
	writeFile(t, image, last.Path, b)
	report, _ = log.Inspect(image, filepath.Join(servertest.DataDir, "log"), nil)
	if report.Torn == nil {
		t.Fatal("check finds no torn end")
	}
	recovered(t, image, servertest.DataDir)
	if got := fmt.Sprint(hashesIn(t, image, newDir, 1)); got != want {
		t.Errorf("hash %s, want %s", got, want)
	}
}

// Whichever byte of a log or a snapshot has changed, recover finds it, or does not need it: the state is never another.
func TestRecoverFindsEveryFlippedByte(t *testing.T) {
	suite.Heavy(t, suite.Gate, "further damage; see TestRecoverRefuses")
	t.Parallel()
	disk := newDisk()
	rng := rand.New(rand.NewPCG(firstSeed(t), 0))
	var want string
	for range 3 { // a segment and a snapshot each
		p := start(t, disk)
		changeAtRandom(t, dial(t, p), rng, 100)
		must.OK(t, p.Snapshot())
		changeAtRandom(t, dial(t, p), rng, 20)
		must.OK(t, p.stop(t))
		want = fmt.Sprint(p.hashes())
	}
	files := contentsOf(t, disk, servertest.DataDir)
	paths := slices.DeleteFunc(slices.Sorted(maps.Keys(files)), func(path string) bool {
		return filepath.Dir(path) == servertest.DataDir || filepath.Base(path) == "spare.seg"
	})
	const flips = 100
	refused := 0
	for range flips {
		path := paths[rng.IntN(len(paths))]
		b := []byte(files[path])
		at := rng.IntN(len(bytes.TrimRight(b, "\x00")))
		b[at] ^= 1 << rng.IntN(8)
		image := disk.KillProcess()
		writeFile(t, image, path, b)
		if _, err := recoverOn(t, image, newDir, servertest.DataDir); err != nil {
			refused++
		} else if got := fmt.Sprint(hashesIn(t, image, newDir, 1)); got != want {
			t.Errorf("byte %d of %s: hash %s, want %s", at, path, got, want)
		}
	}
	if refused == 0 || refused == flips {
		t.Errorf("%d of %d were refused", refused, flips)
	}
}
