package rdb_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/rdb"
)

// Redis 7.0.15 wrote this file. It has a key of each type in database 0, a key with a deadline in database 3, and a library.
const file = "testdata/redis.rdb"

// readFile returns a line for each key, with its value.
func readFile(t *testing.T, text string) (keys []string, f *rdb.FileReader, err error) {
	t.Helper()
	if f, err = rdb.NewFileReader(bufio.NewReader(strings.NewReader(text))); err != nil {
		return nil, nil, err
	}
	for {
		k, err := f.Next()
		switch {
		case err == io.EOF:
			return keys, f, nil
		case err != nil:
			return keys, f, err
		case k.Foreign() != "":
			keys = append(keys, fmt.Sprintf("%s: %s", k.Name, k.Foreign()))
			continue
		}
		v, err := rdb.Parse(k.AppendPayload(nil))
		if err != nil {
			return keys, f, fmt.Errorf("the payload of %s: %w", k.Name, err)
		}
		keys = append(keys, fmt.Sprintf("%d %s until %d: %s", k.Database, k.Name, k.Deadline, strings.TrimSpace(show(v))))
	}
}

func TestFileOfRedis(t *testing.T) {
	whole := read(t, file)
	keys, f, err := readFile(t, string(whole))
	if err != nil || f.Written() == 0 || !rdb.IsFile(whole) || len(f.Libraries()) != 1 {
		t.Errorf("written at %d, %d libraries, %v", f.Written(), len(f.Libraries()), err)
	}
	slices.Sort(keys)
	var names []string
	for _, k := range keys {
		name, _, _ := strings.Cut(k, ":")
		names = append(names, name)
	}
	const want = "0 hash until 0, 0 list until 0, 0 set until 0, 0 stream until 0, 0 string until 0, 0 zset until 0, 3 later until 4102444800000"
	if got := strings.Join(names, ", "); got != want {
		t.Errorf("keys %s, want %s", got, want)
	}
}

// Each row is a file from a different version or server.
func TestFilesOfAllVersions(t *testing.T) {
	end := "\xff" + strings.Repeat("\x00", 8)
	stream := "\x00\x00\x05\x07\x00\x00\x00\x00\x01" // no entries, last ID 5-7, one added
	producers := "\x0a\x0a\x01\x01p\x01\x02id\x05\x07\x01\x00"
	id, at := "\x00\x00\x00\x00\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00\x07", strings.Repeat("\x00", 8)
	for _, row := range []struct{ name, file, want string }{
		{"Redis 2.4, without a checksum", "REDIS0002\xfe\x01\xfd\x10\x00\x00\x00\x00\x01k\x01v\x03\x01z\x01\x01m\x011\xff",
			`1 k until 16000: string "v"|1 z until 0: type 5 ["m"] [1] []`},
		{"Redis 6, with a script", "REDIS0009\xfa\x03lua\x08return 1\xfe\x00\xfb\x01\x00\x00\x01k\xc0\x07" + end, `0 k until 0: string "7"`},
		{"what a module keeps", "REDIS0009\xf7\x05\x02\x02\x00\x07\x01m\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x02\x07\x05\x01a\x04" + at + "\x00\x00\x01k\x01v" + end,
			`m: values of the module ReJSON-RL|0 k until 0: string "v"`},
		{"arrays of Redis 8.8", "REDIS0014\x1c\x01a\x02\x01\x01\x00\x03\x01x\x01\x02" + at + "\x1c\x01b\x01\x00\x07\x01" + at + "\x00\x01k\x01v" + end,
			`a: arrays|b: arrays|0 k until 0: string "v"`},
		{"Valkey 9, with a deadline of a field", "VALKEY080\x16\x01h\x02\x01a\x011" + "\xff\xff\xff\xff\xff\xff\xff\xff" + "\x01b\x012\x0a\x00\x00\x00\x00\x00\x00\x00" + end,
			`0 h until 0: type 4 ["a" "1" "b" "2"] [] [0 10]`},
		{"Redis 8.6, with an idempotent producer", "REDIS0013\x1a\x01s" + stream + "\x00" + producers + end,
			"0 s until 0: stream of 0, last 5-7, deleted 0-0, added 1\nidempotent \"p\" \"id\" 5-7"},
		{"Redis 8.8, with an entry that was released", "REDIS0014\x1b\x01s" + stream + "\x01\x01g\x05\x07\x01\x01" + id + at + "\x02\x00\x01" + id + producers + end,
			"0 s until 0: stream of 0, last 5-7, deleted 0-0, added 1\ngroup \"g\", last 5-7, read 1\n  released 5-7, 2 times\nidempotent \"p\" \"id\" 5-7"},
	} {
		keys, _, err := readFile(t, row.file)
		if got := strings.Join(keys, "|"); err != nil || got != row.want {
			t.Errorf("%s: %v, got\n%s\nwant\n%s", row.name, err, got, row.want)
		}
	}
}

func TestDumpOfValkey(t *testing.T) {
	dump := sealed([]byte("\x16\x01\x01b\x012\x0a\x00\x00\x00\x00\x00\x00\x00"), 80)
	k, err := rdb.KeyOfPayload(dump)
	if err != nil {
		t.Fatal(err)
	}
	if v, err := rdb.Parse(k.AppendPayload(nil)); err != nil || v.Collection.Deadlines[0] != 10 {
		t.Errorf("%+v, %v", v, err)
	}
}

func TestDamagedFileOfRedis(t *testing.T) {
	whole := read(t, file)
	parse := func(b []byte) error {
		_, _, err := readFile(t, string(b))
		return err
	}
	const version = 9 // offset of the end of the version; old versions have no checksum
	for i := version; i < len(whole); i++ {
		if err := parse(whole[:i]); err == nil {
			t.Errorf("accepted after a cut to %d bytes", i)
		}
		flipped := append([]byte(nil), whole...)
		flipped[i] ^= 1
		if err := parse(flipped); err == nil {
			t.Errorf("accepted with byte %d changed", i)
		}
	}
	if err := parse([]byte("MILLRACE BACKUP")); !errors.Is(err, rdb.ErrNoFile) {
		t.Errorf("another file: %v", err)
	}
}

// FuzzFileReader reads arbitrary files, whatever lengths they declare.
func FuzzFileReader(f *testing.F) {
	f.Add(string(read(f, file)))
	f.Fuzz(func(t *testing.T, text string) { _, _, _ = readFile(t, text) })
}
