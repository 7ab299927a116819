package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/vfs"
)

func remembering(t *testing.T, file []byte) (*starts, *vfs.Mem, error) {
	t.Helper()
	m := vfs.NewMem()
	must.OK(t, errors.Join(m.MkdirAll("/d", 0o700), m.SyncDir("/")))
	if file != nil {
		must.OK(t, writeSynced(m, filepath.Join("/d", startsFile), file))
	}
	s, err := openStarts(m, "/d", start{8, 80})
	return s, m, err
}

func TestWhichStartsADirectoryLacks(t *testing.T) {
	golden, err := os.ReadFile("testdata/starts-v1.golden")
	must.OK(t, err)
	s, m, err := remembering(t, golden) // the directory has the starts 6 and 7
	must.OK(t, err)
	for met, lacks := range map[start]bool{
		{0, 0}:  false, // the other node has met no start
		{5, 99}: false, // too long ago to know
		{7, 70}: false,
		{7, 71}: true, // another copy was started as often
		{8, 80}: false,
		{8, 81}: true,
		{9, 90}: true,
	} {
		if s.lacks(met) != lacks {
			t.Errorf("%v: %v", met, !lacks)
		}
	}
	for at, before := range map[uint64]start{2: {3, 30}, 4: {}} {
		if got, err := s.met(at, start{}); got != before || err != nil {
			t.Errorf("node %d was met as %v, %v", at, got, err)
		}
		if _, err := s.met(at, start{4, 40}); err != nil {
			t.Error(err)
		}
		again, err := openStarts(m.CrashKeepNothing(), "/d", start{9, 90})
		must.OK(t, err)
		if got := again.last[at]; got != (start{4, 40}) {
			t.Errorf("after a restart node %d was met as %v", at, got)
		}
	}
}

func TestDamagedStartsProveNothing(t *testing.T) {
	golden, err := os.ReadFile("testdata/starts-v1.golden")
	must.OK(t, err)
	for i := range golden {
		file := append([]byte{}, golden...)
		file[i] ^= 1
		s, m, err := remembering(t, file)
		if err != nil && (len(s.own) != 1 || len(s.last) != 0) {
			t.Fatalf("with byte %d changed: %v, and still %v, %v", i, err, s.own, s.last)
		}
		if err == nil && s.lacks(start{7, 70}) {
			t.Fatalf("the change of byte %d was not noticed", i)
		}
		if _, err := openStarts(m, "/d", start{9, 90}); err != nil {
			t.Fatalf("the next start fails, too: %v", err)
		}
	}
}

func TestADirectoryKeepsItsLastStarts(t *testing.T) {
	s, m, _ := remembering(t, nil)
	for n := range uint64(2 * maxStarts) {
		var err error
		if s, err = openStarts(m, "/d", start{n + 9, n}); err != nil {
			t.Fatal(err)
		}
	}
	if len(s.own) != maxStarts || s.this() != (start{2*maxStarts + 8, 2*maxStarts - 1}) {
		t.Errorf("%v", s.own)
	}
}
