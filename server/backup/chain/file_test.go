package chain_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/backuptest"
	"github.com/millrace-io/millrace/server/backup/chain"
)

var update = flag.Bool("update", false, "write the golden files again")

// kinds lists the body encodings, keyed by golden file name.
var kinds = map[string]chain.Head{
	"zstd": {Packing: chain.Small}, "s2": {Packing: chain.Fast}, "encrypted": {Packing: chain.Small, Key: backuptest.PublicKey},
}

const sampleText = "c1 7 at 10:00:01 map[0:12 3:1], 0: 11 in term 5 has 1 of 1000, 12 in term 4611686018427387905 has 0 of 0, 3: 1 in term 2 has 2 of 3,"

func sample(t testing.TB, h chain.Head) []byte {
	t.Helper()
	at := time.Date(2026, 12, 22, 10, 0, 1, 0, time.UTC)
	h.Chain, h.Number, h.Time, h.Version, h.Level = "c1", 7, at, "0.3.0", 3
	h.Partitions = []chain.Stretch{{Number: 0, After: 10, Last: 12, Term: 1<<62 + 1}, {Number: 3, Last: 1, Term: 2}}
	h.Reach(chain.Moment{Time: at, At: chain.Positions{0: 12, 3: 1}})
	first := (&chain.Entry{Term: 5, Type: 1, Data: bytes.Repeat([]byte("x"), 1000)}).Append(nil)
	file, err := chain.Encode(&h, map[uint32][]byte{
		0: (&chain.Entry{Term: 1<<62 + 1}).Append(first), 3: (&chain.Entry{Term: 2, Type: 2, Data: []byte("abc")}).Append(nil),
	})
	must.OK(t, err)
	return file
}

func contents(t testing.TB, file []byte) (string, error) {
	t.Helper()
	keys, err := backup.ReadKeys(backuptest.KeyFile(t))
	must.OK(t, err)
	f, err := chain.Decode(file, keys)
	if err != nil {
		return "", err
	}
	text := fmt.Sprintf("%s %d at %s %v,", f.Chain, f.Number, f.Reached.Time.Format(time.TimeOnly), f.Reached.At)
	for _, s := range f.Partitions {
		text += fmt.Sprintf(" %d:", s.Number)
		for _, e := range f.Entries[s.Number] {
			text += fmt.Sprintf(" %d in term %d has %d of %d,", e.Index, e.Term, e.Type, len(e.Data))
		}
	}
	return text, nil
}

func TestGoldenFiles(t *testing.T) {
	for name, h := range kinds {
		path := "testdata/chain-1-" + name + ".golden"
		if *update {
			must.OK(t, os.WriteFile(path, sample(t, h), 0o644))
		}
		golden, err := os.ReadFile(path)
		must.OK(t, err)
		for _, file := range [][]byte{golden, sample(t, h)} {
			if got, err := contents(t, file); err != nil || got != sampleText {
				t.Errorf("%s: %s, %v", name, got, err)
			}
		}
	}
}

func TestGoldenFileAfterAClockStep(t *testing.T) {
	const path = "testdata/chain-1-stepped.golden"
	h, stepped := kinds["s2"], time.Date(2026, 12, 21, 6, 0, 0, 0, time.UTC)
	h.Reach(chain.Moment{Time: stepped, Steps: 1})
	if *update {
		must.OK(t, os.WriteFile(path, sample(t, h), 0o644))
	}
	golden, err := os.ReadFile(path)
	must.OK(t, err)
	f, err := chain.Decode(golden, backup.Keys{})
	must.OK(t, err)
	if f.Reached.Steps != 1 || f.StepsAt(stepped) != 1 || f.StepsAt(stepped.Add(-time.Second)) != 0 {
		t.Errorf("reached %v after the steps %v", f.Reached, f.Stepped)
	}
}

func TestDamageIsFound(t *testing.T) {
	for name, h := range kinds {
		good := sample(t, h)
		for at := range good {
			if _, _, err := chain.Verify(good[:at]); !errors.Is(err, chain.ErrDamaged) {
				t.Errorf("%s, cut off at %d: %v", name, at, err)
			}
			for bit := range 8 {
				bad := bytes.Clone(good)
				bad[at] ^= 1 << bit
				if _, _, err := chain.Verify(bad); err == nil {
					t.Errorf("%s: bit %d of byte %d can flip", name, bit, at)
				}
			}
		}
		if _, _, err := chain.Verify(append(good, 0)); !errors.Is(err, chain.ErrDamaged) {
			t.Errorf("%s with a byte more: %v", name, err)
		}
	}
}

func TestFilesThatNeedMore(t *testing.T) {
	if _, err := chain.Decode(sample(t, kinds["encrypted"]), backup.Keys{}); !errors.Is(err, backup.ErrKey) {
		t.Errorf("without its key: %v", err)
	}
	if _, err := contents(t, []byte("MILLRACE LOG 2 {}\n")); !errors.Is(err, backup.ErrNewer) {
		t.Errorf("of a later format: %v", err)
	}
}

// Random input never passes the checksums, so the entry parser is fuzzed directly.
func FuzzEntries(f *testing.F) {
	f.Add((&chain.Entry{Term: 5, Type: 1, Data: []byte("abc")}).Append(nil), uint64(1))
	f.Add(sample(f, kinds["s2"]), uint64(1<<63))
	f.Fuzz(func(t *testing.T, b []byte, count uint64) {
		_, _ = chain.Decode(b, backup.Keys{})
		if all, rest, err := chain.Entries(b, 0, count); err == nil && (uint64(len(all)) != count || len(b)-len(rest) < 3*len(all)) {
			t.Errorf("%d entries of %d, in %d bytes", len(all), count, len(b)-len(rest))
		}
	})
}
