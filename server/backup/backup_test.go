package backup_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/backup"
)

var update = flag.Bool("update", false, "write the golden file again")

// sample returns a backup with two partitions, one of them without sections.
func sample(t testing.TB) []byte {
	t.Helper()
	var b bytes.Buffer
	w, err := backup.NewWriter(&b, backup.Head{Version: "0.2.0", Level: 2, Node: "00000000000000aa", Partitions: 2, Databases: 16, Moment: time.Unix(1797800000, 0).UTC()})
	must.OK(t, err)
	for _, step := range []func() error{
		func() error { return w.Partition(0, 7) },
		func() error { return w.Section(1, []byte("head")) },
		func() error { return w.Section(2, nil) },
		func() error { return w.Section(3, bytes.Repeat([]byte("x"), 3000)) },
		func() error { return w.Partition(1, 0) },
		w.Close,
	} {
		must.OK(t, step())
	}
	return b.Bytes()
}

// contents reads a whole backup as text.
func contents(file []byte) (string, error) {
	r, err := backup.NewReader(bytes.NewReader(file))
	if err != nil {
		return "", err
	}
	var text strings.Builder
	for {
		number, index, err := r.Partition()
		if err == io.EOF {
			return text.String(), nil
		}
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&text, "[%d at %d", number, index)
		for {
			kind, body, err := r.Next()
			if err == io.EOF {
				break
			}
			if err != nil {
				return "", err
			}
			fmt.Fprintf(&text, " %d:%d", kind, len(body))
		}
		text.WriteString("]")
	}
}

func TestGoldenBackup(t *testing.T) {
	const path, want = "testdata/backup-1-checksum.golden", "[0 at 7 1:4 2:0 3:3000][1 at 0]"
	if *update {
		must.OK(t, os.WriteFile(path, sample(t), 0o644))
	}
	golden, err := os.ReadFile(path)
	must.OK(t, err)
	old, err := os.ReadFile("testdata/backup-1.golden")
	must.OK(t, err)
	for name, file := range map[string][]byte{"without a checksum": old, "golden": golden, "new": sample(t)} {
		if got, err := contents(file); err != nil || got != want {
			t.Errorf("%s: %s, %v, want %s", name, got, err, want)
		}
	}
}

// A file is rejected if it is truncated anywhere, has an extra byte, or has a changed byte anywhere after its head.
func TestDamageIsFound(t *testing.T) {
	good := sample(t)
	for end := range good {
		_, err := contents(good[:end])
		if err == nil || end > bytes.IndexByte(good, '\n') && !strings.HasSuffix(err.Error(), fmt.Sprintf("truncated after %d bytes", end)) {
			t.Errorf("cut off at %d of %d bytes: %v", end, len(good), err)
		}
	}
	if _, err := contents(append(bytes.Clone(good), 0)); err == nil {
		t.Error("a byte after the end is not found")
	}
	for at := bytes.IndexByte(good, '\n') + 1; at < len(good); at++ {
		bad := bytes.Clone(good)
		bad[at] ^= 0x10
		if _, err := contents(bad); err == nil {
			t.Errorf("a wrong byte at %d is not found", at)
		}
	}
}

// A flipped bit in the checksum's field name hides the checksum, but changes no value.
func TestFlippedBitInTheHeadIsFound(t *testing.T) {
	good := sample(t)
	want, _, err := backup.Peek(bytes.NewReader(good))
	must.OK(t, err)
	for bit := range 8 * (bytes.IndexByte(good, '\n') + 1) {
		bad := bytes.Clone(good)
		bad[bit/8] ^= 1 << (bit % 8)
		if got, _, err := backup.Peek(bytes.NewReader(bad)); err == nil && got != want {
			t.Fatalf("bit %d of byte %d is not found: %+v", bit%8, bit/8, got)
		}
	}
}

// An I/O error of a disk or a bucket is not reported as corruption.
func TestFileThatCanNotBeRead(t *testing.T) {
	good, gone := sample(t), errors.New("connection reset")
	for end := range good {
		r, err := backup.NewReader(io.MultiReader(bytes.NewReader(good[:end]), iotest.ErrReader(gone)))
		for err == nil {
			_, _, err = r.Partition()
			if err == io.EOF {
				t.Fatalf("accepted as whole after %d of %d bytes", end, len(good))
			}
		}
		if !errors.Is(err, gone) || errors.Is(err, backup.ErrDamaged) {
			t.Errorf("after %d of %d bytes: %v", end, len(good), err)
		}
	}
}

func TestOtherFilesAreRefused(t *testing.T) {
	for text, want := range map[string]error{
		"": backup.ErrNotABackup, "REDIS0010": backup.ErrNotABackup, "MILLRACE BACKUP 4 {}\n": backup.ErrNewer, "MILLRACE BACKUP 1 {}": backup.ErrDamaged,
		"MILLRACE BACKUP 1 x\n": backup.ErrDamaged, strings.Repeat("x", 1<<20): backup.ErrNotABackup,
	} {
		_, read := contents([]byte(text))
		_, _, peeked := backup.Peek(strings.NewReader(text))
		if !errors.Is(read, want) || !errors.Is(peeked, want) {
			t.Errorf("%.30q: read: %v, peeked at: %v, want %v", text, read, peeked, want)
		}
	}
}

func FuzzReader(f *testing.F) {
	f.Add(sample(f))
	f.Fuzz(func(_ *testing.T, file []byte) { _, _ = contents(file) }) // must not panic, or allocate based on a declared length
}
