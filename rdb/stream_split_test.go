package rdb_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/millrace-io/millrace/rdb"
)

func entriesOf(s *rdb.Stream) (all []string) {
	s.EachEntry(func(e rdb.Entry) { all = append(all, fmt.Sprint(e)) })
	return all
}

func TestSplitKeepsEveryEntry(t *testing.T) {
	for _, name := range []string{"stream", "stream_lzf", "stream_empty"} {
		whole, err := rdb.Parse(read(t, "testdata/"+name+".dump"))
		if err != nil {
			t.Fatal(err)
		}
		for _, limit := range []int64{0, whole.Stream.EntriesSize() - 1, 1 << 20} {
			var got []string
			for piece := range whole.Stream.Split(limit) {
				if piece.EntriesSize() > limit && len(slices.Collect(piece.Split(0))) > 1 {
					t.Errorf("%s: a piece exceeds %d bytes", name, limit)
				}
				payload, _ := piece.AppendEntriesPayload(nil)
				parsed, err := rdb.Parse(payload)
				if err != nil {
					t.Fatalf("%s, limit %d: %v", name, limit, err)
				}
				got = append(got, entriesOf(parsed.Stream)...)
			}
			if !slices.Equal(got, entriesOf(whole.Stream)) {
				t.Errorf("%s, limit %d: got %v", name, limit, got)
			}
		}
	}
}

func TestSplitForwardsOnlyRegularListpacks(t *testing.T) {
	const live, wrongLength = 2, "\x05\x00\x03\x00\x01\x00\x00\x05"
	for miscounted := range 2 {
		s, err := keyOf(t, streamOf(2-miscounted, miscounted, wrongLength, [2]int{live, 1}, [2]int{live, 3})).Stream()
		if err != nil {
			t.Fatal(err)
		}
		piece := slices.Collect(s.Split(0))[0]
		if _, ok := piece.AppendEntriesPayload(nil); ok != (miscounted == 0) || len(entriesOf(piece)) != 2 {
			t.Errorf("%d miscounted: forwarded %v, entries %v", miscounted, ok, entriesOf(piece))
		}
	}
}
