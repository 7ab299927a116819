package rdb_test

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/rdb"
)

// text returns a string as a payload stores it.
func text(s string) string { return string(rdb.AppendText(nil, []byte(s))) }

// pack returns a stored listpack of short strings and of integers from 0 to 127.
func pack(elements ...any) string {
	var body []byte
	for _, e := range elements {
		switch e := e.(type) {
		case int:
			body = append(body, byte(e), 1)
		case string:
			body = append(append(append(body, 0x80|byte(len(e))), e...), byte(len(e)+1))
		}
	}
	return text(packHead(len(body), len(elements)) + string(body) + "\xff")
}

func packHead(body, elements int) string {
	head := binary.LittleEndian.AppendUint32(nil, uint32(6+body+1))
	return string(binary.LittleEndian.AppendUint16(head, uint16(min(elements, 0xffff))))
}

// compressed returns a stored LZF string that decompresses to head, n times unit, and tail. unit must have 3 to 8192 bytes.
func compressed(head, unit string, n int, tail string) string {
	var runs []byte
	literal := func(s string) {
		for ; s != ""; s = s[min(len(s), 32):] {
			runs = append(append(runs, byte(min(len(s), 32)-1)), s[:min(len(s), 32)]...)
		}
	}
	literal(head + unit)
	back, left := len(unit)-1, (n-1)*len(unit)
	for ; left >= 9; left -= min(left, 264) {
		runs = append(runs, 7<<5|byte(back>>8), byte(min(left, 264)-9), byte(back))
	}
	end := strings.Repeat(unit, 3)
	literal(end[len(end)-left:] + tail)
	b := binary.BigEndian.AppendUint32([]byte{0xc3, 0x80}, uint32(len(runs)))
	b = binary.BigEndian.AppendUint32(append(b, 0x80), uint32(len(head)+n*len(unit)+len(tail)))
	return string(append(b, runs...))
}

func keyOf(t testing.TB, value string) *rdb.FileKey {
	t.Helper()
	k, err := rdb.KeyOfPayload(sealed([]byte(value), 15))
	if err != nil {
		t.Fatal(err)
	}
	return &k
}

// checkKey checks that Measure, Value, EachElement and AppendPayload agree. It returns the value, or "" if it is malformed.
func checkKey(t testing.TB, k *rdb.FileKey) string {
	t.Helper()
	m, err := k.Measure()
	v, valueErr := k.Value()
	restored, restoreErr := rdb.Parse(k.AppendPayload(nil))
	if (err == nil) != (valueErr == nil) || (err == nil) != (restoreErr == nil) {
		t.Fatalf("Measure: %v, Value: %v, Parse: %v", err, valueErr, restoreErr)
	}
	if err != nil {
		return ""
	}
	if v.Stream != nil {
		same := strings.ReplaceAll(show(v), "node\n", "") == strings.ReplaceAll(show(restored), "node\n", "")
		if !same || k.Type() != rdb.StreamType || uint64(m.Elements) != v.Stream.Length {
			t.Fatalf("%+v of %s, restored as %s", m, show(v), show(restored))
		}
		return show(v)
	}
	var all []byte
	err = k.EachElement(func(e rdb.Element) error {
		all = append(append(all, e.Name...), e.Value...)
		return nil
	})
	want := restored.Text
	if c := restored.Collection; c != nil {
		want = bytes.Join(c.Elements, nil)
		if c.Type != k.Type() || !reflect.DeepEqual(c.Elements, v.Collection.Elements) {
			t.Fatalf("type %d: %s, restored as %s", k.Type(), show(v), show(restored))
		}
	}
	if err != nil || !bytes.Equal(all, want) || m.Bytes != int64(len(all)) {
		t.Fatalf("%+v, %v: elements %.99q, want %.99q", m, err, all, want)
	}
	return strings.TrimSpace(show(restored))
}

func TestKeyOfPayloadReadsGoldenPayloads(t *testing.T) {
	for _, file := range payloads(t) {
		payload := read(t, file)
		got := checkKey(t, keyOf(t, string(payload[:len(payload)-10])))
		if want := read(t, strings.TrimSuffix(file, ".dump")+".golden"); strings.TrimSpace(got) != strings.TrimSpace(string(want)) {
			t.Errorf("%s: got\n%s\nwant\n%s", file, got, want)
		}
	}
}

func TestKeyOfPayloadRejects(t *testing.T) {
	for _, row := range []struct {
		payload []byte
		want    string
	}{
		{nil, "checksum"},
		{sealed([]byte("\x00\x01a"), 15)[2:], "checksum"},
		{sealed([]byte("\x1c\x00\x00"), 14), "does not support arrays"},
		{sealed([]byte("\x17\x00"), 80), "does not support path hashes"},
		{sealed([]byte("\x63\x00"), 16), "unknown type 99 in RDB version 16"},
		{sealed([]byte("\xde\x00"), 80), "unknown type 222"},
		{sealed([]byte("\xf5\x00"), 12), "unknown type 245"},
	} {
		if _, err := rdb.KeyOfPayload(row.payload); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%q: %v, want %s", row.payload, err, row.want)
		}
	}
}

// In newerHashes, want is "" for malformed values.
var newerHashes = []struct{ name, value, want string }{
	{"absolute deadlines", "\x16\x02\x00\x01a\x011\x0a\x01b\x012", `type 4 ["a" "1" "b" "2"] [] [0 10]`},
	{"a listpack with deadlines", "\x17" + pack("a", 1, 0, "b", 2, 10), `type 4 ["a" "1" "b" "2"] [] [0 10]`},
	{"packed names and values", "\x1d\x00" + pack("a", "b") + pack(9, 1, "x"), `type 4 ["a" "1" "b" "x"] [] []`},
	{"counted names, packed values", "\x1d\x01\x02\x01a\x01b" + pack(9, 1, "x"), `type 4 ["a" "1" "b" "x"] [] []`},
	{"packed names, plain values", "\x1f\x00" + pack("a", "b") + "\xc0\x01\x01x", `type 4 ["a" "1" "b" "x"] [] []`},
	{"counted names, plain values", "\x1f\x01\x02\x01a\x01b\xc0\x01\x01x", `type 4 ["a" "1" "b" "x"] [] []`},
	{"a deadline is missing", "\x17" + pack("a", 1), ""},
	{"too few values", "\x1d\x00" + pack("a", "b") + pack(9, 1), ""},
	{"too many values", "\x1d\x00" + pack("a") + pack(9, 1, 2), ""},
	{"a repeated name", "\x1d\x00" + pack("a", "a") + pack(9, 1, 2), ""},
	{"no names", "\x1f\x01\x00", ""},
	{"an unknown format of names", "\x1f\x02\x01\x01a\x01x", ""},
	{"a reference outside a file", "\x1e" + pack(0, 1), ""},
}

func TestNewerHashesAreConverted(t *testing.T) {
	for _, row := range newerHashes {
		if got := checkKey(t, keyOf(t, row.value)); got != row.want {
			t.Errorf("%s: got %s, want %s", row.name, got, row.want)
		}
		if _, err := rdb.Parse(sealed([]byte(row.value), 14)); err != rdb.ErrFormat {
			t.Errorf("%s: Parse returns %v, which breaks invariant 4", row.name, err)
		}
	}
}

// streamOf returns a stream of Redis 7.0 with one node. Each entry is its flags and the sequence number of its ID.
func streamOf(live, deleted int, counters string, entries ...[2]int) string {
	elements := []any{live, deleted, 1, "f", 0}
	for _, e := range entries {
		elements = append(elements, e[0], 0, e[1], "v", 4)
	}
	return "\x13\x01" + text(strings.Repeat("\x00", 16)) + pack(elements...) + counters + "\x00"
}

func TestInconsistentStreamsAreCorrected(t *testing.T) {
	const live, deleted = 2, 3
	counters := func(length, last, maxDeleted, added byte) string {
		return string([]byte{length, 0, last, 0, 1, 0, maxDeleted, added})
	}
	const entries = "\nnode\n  0-1 [\"f\" \"v\"]\n  0-3 [\"f\" \"v\"]\n"
	for _, row := range []struct{ name, value, want string }{
		{"length too high", streamOf(2, 0, counters(5, 3, 0, 5), [2]int{live, 1}, [2]int{live, 3}),
			"stream of 2, last 0-3, deleted 0-0, added 5" + entries},
		{"length too low", streamOf(2, 0, counters(1, 3, 0, 1), [2]int{live, 1}, [2]int{live, 3}),
			"stream of 2, last 0-3, deleted 0-0, added 2" + entries},
		{"a node miscounts deleted entries", streamOf(1, 2, counters(1, 3, 2, 3), [2]int{live, 1}, [2]int{deleted, 2}, [2]int{live, 3}),
			"stream of 2, last 0-3, deleted 0-2, added 3" + entries},
		{"XSETID below a deleted entry", streamOf(2, 1, counters(2, 3, 5, 3), [2]int{live, 1}, [2]int{deleted, 5}, [2]int{live, 3}),
			"stream of 2, last 0-3, deleted 0-3, added 3" + entries},
		{"live entries out of order", streamOf(2, 0, counters(2, 3, 0, 2), [2]int{live, 3}, [2]int{live, 1}), ""},
	} {
		if got := checkKey(t, keyOf(t, row.value)); got != row.want {
			t.Errorf("%s: got\n%swant\n%s", row.name, got, row.want)
		}
		if _, err := rdb.Parse(sealed([]byte(row.value), 10)); err != rdb.ErrFormat {
			t.Errorf("%s: Parse returns %v, which breaks invariant 4", row.name, err)
		}
	}
}

// A listpack element of 16383 bytes has a back length of three bytes, or of two since Redis 8.8 and Valkey 9.1.
func TestBothFormsOfASizeInAListpack(t *testing.T) {
	long := strings.Repeat("x", 16378)
	for size, old := range map[string]error{"\x00\xff\xff": nil, "\x7f\xff": rdb.ErrFormat} {
		listpack := func(before string, elements int, after string) string {
			body := before + "\xf0\xfa\x3f\x00\x00" + long + size + after
			return text(packHead(len(body), elements) + body + "\xff")
		}
		node := listpack("\x01\x01\x00\x01\x01\x01\x81f\x02\x00\x01"+"\x02\x01\x00\x01\x01\x01", 10, "\x04\x01")
		for value, want := range map[string]string{
			"\x12\x01\x02" + listpack("", 2, "\x07\x01"):                              `type 1 ["x" "7"] [] []`,
			"\x11" + listpack("", 2, "\x07\x01"):                                      `type 5 ["x"] [7] []`,
			"\x10" + listpack("", 2, "\x07\x01"):                                      `type 4 ["x" "7"] [] []`,
			"\x0f\x01" + text(strings.Repeat("\x00", 16)) + node + "\x01\x00\x01\x00": "stream of 1, last 0-1, deleted 0-0, added 1\nnode\n  0-1 [\"f\" \"x\"]\n",
		} {
			if got := strings.ReplaceAll(checkKey(t, keyOf(t, value)), long, "x"); got != want {
				t.Errorf("size %x: got %q, want %q", size, got, want)
			}
			_, err := rdb.Parse(sealed([]byte(value), 14))
			if _, err15 := rdb.ParseVersion15(sealed([]byte(value), 14)); err != old || err15 != nil {
				t.Errorf("size %x, type %d: Parse: %v, ParseVersion15: %v", size, value[0], err, err15)
			}
		}
	}
}

func TestDumpsOfRedis810AreConverted(t *testing.T) {
	k, err := rdb.KeyOfPayload(sealed([]byte("\x1f\x01\x01\x01f\x01v"), 15))
	if err != nil {
		t.Fatal(err)
	}
	v, err := rdb.Parse(k.AppendPayload(nil))
	if err != nil || show(v) != "type 4 [\"f\" \"v\"] [] []\n" {
		t.Errorf("a hash: %+v, %v", v, err)
	}
	for value, want := range map[string]string{"": "", "\xf5\x01a\xf5\x01b": "ab"} {
		if got, err := rdb.ParseLibrariesVersion15(sealed([]byte(value), 15)); err != nil || strings.Join(got, "") != want {
			t.Errorf("libraries: %q, %v", got, err)
		}
	}
}

func TestLargeStringComesInPieces(t *testing.T) {
	unit := make([]byte, 8192) // the longest distance of LZF
	_, _ = rand.NewChaCha8([32]byte{}).Read(unit)
	for n, k := range map[int]*rdb.FileKey{0: keyOf(t, "\x00\x00"), 300: keyOf(t, "\x00"+compressed("", string(unit), 300, ""))} {
		var pieces [][]byte
		err := k.EachElement(func(e rdb.Element) error {
			pieces = append(pieces, bytes.Clone(e.Value))
			return nil
		})
		if err != nil || len(pieces) != n/128+1 || !bytes.Equal(bytes.Join(pieces, nil), bytes.Repeat(unit, n)) {
			t.Errorf("%d units: %d pieces, %v", n, len(pieces), err)
		}
	}
}

func TestEachElementStopsAtAnError(t *testing.T) {
	calls := 0
	err := keyOf(t, "\x12\x02\x02"+pack("a", "b")+"\x01\x01c").EachElement(func(rdb.Element) error {
		calls++
		return io.ErrClosedPipe
	})
	if err != io.ErrClosedPipe || calls != 1 {
		t.Errorf("%d calls, %v", calls, err)
	}
}

func liveHeap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Each value is one compressed string of 32 MB.
func TestCompressedValuesAreNotUnpackedAtOnce(t *testing.T) {
	const n, size = 1 << 19, 60
	element := "\xbc" + strings.Repeat("x", size) + "\x3d"
	listpack := compressed(packHead(n*len(element), n), element, n, "\xff")
	for value, want := range map[string]rdb.Measure{
		"\x00" + compressed("", "abcd", 16*n, ""): {Elements: 1, Bytes: 64 * n, Largest: 64 * n},
		"\x12\x01\x02" + listpack:                 {Elements: n, Bytes: n * size, Largest: size},
	} {
		k := keyOf(t, value)
		if m, err := k.Measure(); err != nil || m != want {
			t.Errorf("type %d: %+v, %v", k.Type(), m, err)
		}
		before, seen, grown := liveHeap(), int64(0), int64(0)
		err := k.EachElement(func(e rdb.Element) error {
			seen += int64(len(e.Name) + len(e.Value))
			if seen == want.Bytes/2 {
				grown = liveHeap() - before
			}
			return nil
		})
		if err != nil || seen != want.Bytes || grown > 4<<20 {
			t.Errorf("type %d: %d bytes with %d in memory, %v", k.Type(), seen, grown, err)
		}
	}
	if m, err := keyOf(t, "\x14"+listpack).Measure(); !errors.Is(err, rdb.ErrFormat) || m.Elements == n {
		t.Errorf("a set of equal members: %+v, %v", m, err)
	}
}

func TestStreamNodesStayCompressed(t *testing.T) {
	const nodes, size = 32, 1 << 20
	head := "\x01\x01\x00\x01\x01\x01\x81f\x02\x00\x01" + "\x02\x01\x00\x01\x01\x01" + "\xf0\x00\x00\x10\x00"
	tail := "\x40\x80\x85" + "\x04\x01"
	node := compressed(packHead(len(head)+size+len(tail), 10)+head, "abcd", size/4, tail+"\xff")
	value := "\x0f" + string(rune(nodes))
	for i := range nodes {
		value += text(string(binary.BigEndian.AppendUint64(nil, uint64(i)))+strings.Repeat("\x00", 8)) + node
	}
	k := keyOf(t, value+string([]byte{nodes, nodes, 0, 0}))
	if m, err := k.Measure(); err != nil || m != (rdb.Measure{Elements: nodes, Bytes: nodes * (size + 1), Largest: size + 1}) {
		t.Fatalf("%+v, %v", m, err)
	}
	before := liveHeap()
	s, _ := k.Stream()
	s.EachEntry(func(e rdb.Entry) {
		if e.ID.Ms == nodes/2 && liveHeap()-before > 4<<20 {
			t.Error("more than one node is in memory")
		}
	})
}

func TestSkippedIsReported(t *testing.T) {
	aux := "\xf7\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x02\x02\x00"
	empty := "\xfc\x01\x00\x00\x00\x00\x00\x00\x00\x02\x01e\x00" + "\x12\x01l\x01\x02" + pack()
	keys, f, err := readFile(t, "REDIS0014"+aux+aux+empty+"\xf3\x01abcd\x00\x00\x01k\x00"+fileEnd)
	const want = `[0 k until 0: string ""] [auxiliary data of the module ReJSON-RL empty lists, sets, sorted sets or hashes metadata that modules attach to keys]`
	if got := fmt.Sprint(keys, f.Skipped()); err != nil || got != want {
		t.Errorf("%s, %v", got, err)
	}
}

const fileEnd = "\xff\x00\x00\x00\x00\x00\x00\x00\x00"

// templateFile has two templates, and a hash of each type that refers to one.
var templateFile = "REDIS0015\xf2\x00\x01\x01z\xf2\x07\x02\x01a\x01b" + "\x1e\x01p" + pack(7, 1, "x") + "\x20\x01q\x00\x01y" + fileEnd

func TestFilesWithNewerTypes(t *testing.T) {
	const next, nextKey, at = "\x00\x01k\x01v" + fileEnd, `|0 k until 0: string "v"`, "\x01\x00\x00\x00\x00\x00\x00\x00"
	rows := map[string]string{
		templateFile:                                       `0 p until 0: type 4 ["a" "1" "b" "x"] [] []|0 q until 0: type 4 ["z" "y"] [] []`,
		"REDIS0015\x21\x01f\x08\x01x" + next:               "f: compressed bitmaps" + nextKey,
		"REDIS0015\x22\x01f" + at + pack("a", 1) + next:    "f: sets with expiring members" + nextKey,
		"REDIS0015\x23\x01f" + at + "\x01\x01\x01a" + next: "f: sets with expiring members" + nextKey,
		"REDIS0015\x24\x01f\x05" + next:                    "f: GCRA rate limiters" + nextKey,
		"VALKEY081\x17\x01f\x01\x01p\x01\x01a\x01b" + next: "f: path hashes" + nextKey,
	}
	for _, row := range newerHashes {
		if row.want != "" {
			rows["REDIS0015"+row.value[:1]+"\x01h"+row.value[1:]+next] = "0 h until 0: " + row.want + nextKey
		}
	}
	for file, want := range rows {
		keys, _, err := readFile(t, file)
		if got := strings.Join(keys, "|"); err != nil || got != want {
			t.Errorf("%q: %v, got\n%s\nwant\n%s", file, err, got, want)
		}
	}
	if _, _, err := readFile(t, "REDIS0015\x20\x01q\x03\x01y"+fileEnd); err == nil || !strings.Contains(err.Error(), "template 3") {
		t.Errorf("a missing template: %v", err)
	}
}

// FuzzFileKey checks that a key can be loaded if and only if Measure succeeds.
func FuzzFileKey(f *testing.F) {
	f.Add(templateFile)
	f.Add(string(read(f, file)))
	f.Add("REDIS0015\x12\x01l\x01\x02" + compressed(packHead(3*50, 50), "\x81a\x02", 50, "\xff"))
	for _, row := range newerHashes {
		f.Add("REDIS0015" + row.value[:1] + "\x01h" + row.value[1:])
	}
	f.Fuzz(func(t *testing.T, file string) {
		r, err := rdb.NewFileReader(bufio.NewReader(strings.NewReader(file)))
		for err == nil {
			var k *rdb.FileKey
			k, err = r.Next()
			if err == nil {
				checkKey(t, k)
			}
		}
	})
}
