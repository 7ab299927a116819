package tiered

import (
	"bytes"
	"log/slog"
	"os"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestGoldenLostKeys(t *testing.T) {
	golden, err := os.ReadFile("testdata/lost-packs-1.golden")
	must.OK(t, err)
	s, err := Open(vfs.OS(), t.TempDir(), slog.New(slog.DiscardHandler))
	must.OK(t, err)
	defer s.Close()
	s.RecallLost(bytes.Replace(golden, []byte("1"), []byte("2"), 1))
	if len(s.wasLost) > 0 {
		t.Errorf("an unknown format was read as %v", s.wasLost)
	}
	key := packs.Key{Index: 300, Group: 2, Count: 1, Hash: [16]byte{7}}
	s.RecallLost(golden)
	s.damaged.lost[s.files.RecordFor(key, 1)] = loss{}
	if got := s.LostKeys(); !s.wasLost[key] || !bytes.Equal(got, golden) {
		t.Errorf("read %v, wrote %q", s.wasLost, got)
	}
}
