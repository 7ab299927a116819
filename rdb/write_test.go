package rdb_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/streams"
)

type row struct {
	id     streams.ID
	fields [][]byte
}

// A stream survives a write and read unchanged, whatever its entries are.
func TestWrittenStreamReadsTheSame(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	rng := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		var rows []row
		id := streams.ID{Ms: 1 + rng.Uint64N(1<<40)}
		names := []string{"a", "name", "7"}
		for range rng.IntN(400) {
			if rng.IntN(3) == 0 {
				id = streams.ID{Ms: id.Ms + 1 + rng.Uint64N(1<<rng.IntN(40)), Seq: rng.Uint64N(1 << rng.IntN(60))}
			} else {
				id.Seq += 1 + rng.Uint64N(3)
			}
			if rng.IntN(5) == 0 {
				names = []string{fmt.Sprint("f", rng.IntN(3))}
			}
			var fields [][]byte
			for _, n := range names {
				fields = append(fields, []byte(n), bytes.Repeat([]byte("7"), rng.IntN(1<<rng.IntN(14))))
			}
			rows = append(rows, row{id, fields})
		}
		s := &rdb.Stream{LastID: id, EntriesAdded: uint64(len(rows)) + 5}
		if len(rows) > 0 {
			s.Groups = []rdb.Group{{
				Name: []byte("g"), LastID: id, Read: -1, Consumers: []rdb.Consumer{{Name: []byte("idle"), Seen: 5, Active: 5}, {Name: []byte("busy"), Seen: 6, Active: 6}},
				Pending: []rdb.Pending{{ID: rows[0].id, Time: 7, Count: 3, Consumer: 1}},
			}}
		}
		value, err := rdb.Parse(written(t, rdb.For70, s, rows))
		if err != nil {
			t.Fatal(err)
		}
		var got []row
		value.Stream.EachEntry(func(e rdb.Entry) {
			copies := make([][]byte, len(e.Fields))
			for i, f := range e.Fields {
				copies[i] = append([]byte{}, f...)
			}
			got = append(got, row{e.ID, copies})
		})
		if !slices.EqualFunc(got, rows, func(a, b row) bool {
			return a.id == b.id && slices.EqualFunc(a.fields, b.fields, bytes.Equal)
		}) {
			t.Fatalf("%d entries came back as %d others", len(rows), len(got))
		}
		if value.Stream.EntriesAdded != s.EntriesAdded || value.Stream.LastID != id || !reflect.DeepEqual(value.Stream.Groups, s.Groups) {
			t.Fatalf("%+v, want %+v", value.Stream.Groups, s.Groups)
		}
	}
}

// written round-trips a stream through a file of the given version, and returns its payload.
func written(t *testing.T, version rdb.Version, s *rdb.Stream, rows []row) []byte {
	var file bytes.Buffer
	w := rdb.NewFileWriter(&file, version)
	err := w.Stream(0, []byte("s"), 0, s, func(yield func(streams.ID, [][]byte) bool) {
		for i := 0; i < len(rows) && yield(rows[i].id, rows[i].fields); i++ {
		}
	})
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	r, err := rdb.NewFileReader(bufio.NewReader(&file))
	if err != nil {
		t.Fatal(err)
	}
	k, err := r.Next()
	if err != nil {
		t.Fatal(err)
	}
	return k.AppendPayload(nil)
}

// Each version preserves the parts of a stream that it supports, and a groups-only payload preserves all groups.
func TestVersionsKeepWhatTheyHold(t *testing.T) {
	id := func(ms uint64) streams.ID { return streams.ID{Ms: ms} }
	used := func(producer, iid string, ms uint64) rdb.Remembered {
		return rdb.Remembered{Producer: []byte(producer), ID: []byte(iid), Entry: id(ms)}
	}
	s := &rdb.Stream{
		LastID: id(9), EntriesAdded: 7, IDMPDuration: 60, IDMPMaxSize: 5,
		Remembered: []rdb.Remembered{used("p", "a", 1), used("p", "b", 2), used("q", "a", 3)},
		Groups: []rdb.Group{{
			Name: []byte("g"), LastID: id(3), Read: 3, Consumers: []rdb.Consumer{{Name: []byte("c"), Seen: 6, Active: 5}},
			Pending: []rdb.Pending{{ID: id(2), Time: 4, Count: 1}}, Released: []rdb.Pending{{ID: id(1), Count: 2}},
		}},
	}
	kept := func(payload []byte) string {
		v, err := rdb.Parse(payload)
		if err != nil {
			return err.Error()
		}
		g := v.Stream.Groups[0]
		return fmt.Sprint(g.Read, g.Consumers[0].Active, len(v.Stream.Remembered), len(g.Pending), len(g.Released))
	}
	for version, want := range map[rdb.Version]string{
		rdb.For50: "-1 6 0 1 0", rdb.For70: "3 6 0 1 0", rdb.For72: "3 5 0 1 0", rdb.For74: "3 5 0 1 0", rdb.For86: "3 5 3 1 0", rdb.For88: "3 5 3 1 1",
	} {
		if got := kept(written(t, version, s, []row{{id(2), [][]byte{[]byte("f"), []byte("v")}}})); got != want {
			t.Errorf("version %d keeps %s, want %s", version, got, want)
		}
	}
	if got := kept(s.GroupsPayload()); got != "3 5 3 1 1" {
		t.Errorf("the groups alone are %s", got)
	}
}

// A written file contains its keys and a valid checksum.
func TestWrittenFileReadsTheSame(t *testing.T) {
	var file bytes.Buffer
	w := rdb.NewFileWriter(&file, rdb.For70)
	w.Library("#!lua name=l\n")
	for i := range 20 {
		if err := w.Key(i/8, []byte(fmt.Sprint("key", i)), int64(i%3)*1e12, rdb.AppendString(nil, []byte(strings.Repeat("x", i*100)))); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	r, err := rdb.NewFileReader(bufio.NewReader(&file))
	if err != nil {
		t.Fatal(err)
	}
	for i := range 20 {
		k, err := r.Next()
		if err != nil {
			t.Fatal(err)
		}
		value, err := rdb.Parse(k.AppendPayload(nil))
		if err != nil || k.Database != i/8 || string(k.Name) != fmt.Sprint("key", i) || k.Deadline != int64(i%3)*1e12 || len(value.Text) != i*100 {
			t.Errorf("%+v %v", k, err)
		}
	}
	if _, err := r.Next(); err != io.EOF || len(r.Libraries()) != 1 {
		t.Errorf("%v, %d libraries", err, len(r.Libraries()))
	}
}

func TestBackLengthMatchesTheVersion(t *testing.T) {
	for _, row := range []struct {
		version    rdb.Version
		size       int
		back       string
		unreadable int
	}{
		{rdb.For86, 16377, "\x7f\xfe", 0},
		{rdb.For86, 16378, "\x00\xff\xff", 1},
		{rdb.For88, 16378, "\x7f\xff", 0},
		{rdb.For88, 16379, "\x01\x80\x80", 0},
		{rdb.For88, 2097146, "\x7f\xff\xff", 0},
	} {
		var file bytes.Buffer
		w, id := rdb.NewFileWriter(&file, row.version), streams.ID{Ms: 1}
		entries := map[streams.ID][][]byte{id: {[]byte("f"), bytes.Repeat([]byte("x"), row.size)}}
		if err := errors.Join(w.Stream(0, []byte("s"), 0, &rdb.Stream{LastID: id}, maps.All(entries)), w.Close()); err != nil {
			t.Fatal(err)
		}
		if found := bytes.Contains(file.Bytes(), []byte("xxx"+row.back+"\x04")); !found || w.UnreadableIn88() != row.unreadable {
			t.Errorf("version %d, %d bytes: back length found: %t, unreadable fields: %d", row.version, row.size, found, w.UnreadableIn88())
		}
	}
}
