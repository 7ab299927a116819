package log_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/storage/vfs"
)

const (
	noCOW      = 0x00800000 // FS_NOCOW_FL
	compress   = 0x00000004 // FS_COMPR_FL, of chattr +c
	noCompress = 0x00000400 // FS_NOCOMP_FL, of chattr +m
)

// mountBtrfs returns the root of a new btrfs with this data profile.
func mountBtrfs(t *testing.T, profile string) string {
	suite.Heavy(t, suite.NoRace, "mounts a file system")
	image, root := filepath.Join(t.TempDir(), "image"), t.TempDir()
	must.OK(t, os.WriteFile(image, nil, 0o600))
	must.OK(t, os.Truncate(image, 256<<20))
	for _, args := range [][]string{
		{"mkfs.btrfs", "--quiet", "--data", profile, image},
		{"mount", "-o", "loop", image, root},
	} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Skipf("needs btrfs-progs and the right to mount: %s: %v: %s", args[0], err, out)
		}
	}
	t.Cleanup(func() { must.OK(t, unix.Unmount(root, unix.MNT_DETACH)) })
	return root
}

// inodeFlags returns a file's flags, after adding some.
func inodeFlags(t *testing.T, path string, add uint32) uint32 {
	f := must.Get(os.Open(path))(t)
	defer f.Close()
	flags := add | must.Get(unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS))(t)
	must.OK(t, unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, int(flags)))
	return flags
}

// The directory passes its flag on to new files, and the spare is one that version 0.7.0 has left.
func TestBtrfsSegmentsLackCopyOnWriteOnlyWithASingleCopy(t *testing.T) {
	for profile, want := range map[string]uint32{"single": noCOW, "dup": 0} {
		t.Run(profile, func(t *testing.T) {
			root := mountBtrfs(t, profile)
			if want == 0 {
				inodeFlags(t, root, noCOW)
				must.OK(t, os.WriteFile(filepath.Join(root, "spare.seg"), make([]byte, smallLog().SegmentBytes), 0o600))
			}
			l := mustOpen(t, vfs.OS(), root, smallLog())
			must.OK(t, l.MakeSpare())
			must.OK(t, l.Close())
			files := must.Get(filepath.Glob(filepath.Join(root, "*")))(t)
			if len(files) != 2 {
				t.Fatalf("files %v, want a segment and a spare", files)
			}
			for _, path := range files {
				if got := inodeFlags(t, path, 0) & noCOW; got != want {
					t.Errorf("%s has flags %#x, want %#x", path, got, want)
				}
			}
		})
	}
}

func TestBtrfsSegmentsLackCopyOnWriteBelowACompressedDirectory(t *testing.T) {
	for _, inherited := range []uint32{compress, noCompress} {
		root := mountBtrfs(t, "single")
		inodeFlags(t, root, inherited)
		must.OK(t, mustOpen(t, vfs.OS(), root, smallLog()).Close())
		segment := must.Get(filepath.Glob(filepath.Join(root, "*")))(t)[0]
		if got := inodeFlags(t, segment, 0); got != noCOW {
			t.Errorf("below the flags %#x, a segment has %#x, want %#x", inherited, got, noCOW)
		}
	}
}
