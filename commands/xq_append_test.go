package commands_test

import (
	"encoding/binary"
	"os"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/rdb"
)

func TestXQAppendAddsTheEntriesThatRestoreDoes(t *testing.T) {
	for _, name := range []string{"stream", "stream_lzf", "stream_empty"} {
		payload, err := os.ReadFile("../rdb/testdata/" + name + ".dump")
		if err != nil {
			t.Fatal(err)
		}
		a := applierAt(4)
		a.do("RESTORE", "want", "0", string(payload))
		a.do("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
		reply := a.do("XQ.APPEND", "s", string(payload))
		if reply != a.do("XLEN", "want") || a.do("XRANGE", "s", "-", "+") != a.do("XRANGE", "want", "-", "+") {
			t.Errorf("%s: the entries differ after %q", name, reply)
		}
	}
}

// sharedNamePayload returns a Redis stream whose entries have the IDs 0-sequence, and share one field name of 256 KiB.
func sharedNamePayload(sequences ...byte) string {
	count := byte(len(sequences))
	pack := []byte{0, 0, 0, 0, 0xff, 0xff, count, 1, 0, 1, 1, 1}
	pack = append(pack, "\xf0\x00\x00\x04\x00"+strings.Repeat("f", 256<<10)+"\x10\x80\x85\x00\x01"...)
	for _, sequence := range sequences {
		pack = append(pack, 2, 1, 0, 1, sequence, 1, 7, 1, 4, 1)
	}
	pack = append(pack, 0xff)
	binary.LittleEndian.PutUint32(pack, uint32(len(pack)))
	b := rdb.AppendText([]byte{15, 1}, make([]byte, 16))
	b = rdb.AppendText(b, pack)
	return string(rdb.Seal(append(b, 0x40, count, 1, 0, 0)))
}

func TestXQAppendRejectsBeforeItChangesAnything(t *testing.T) {
	a := applierAt(4)
	a.do("XADD", "s", "0-2", "f", "v")
	a.do("XADD", "capped", "0-2", "f", "v")
	a.do("XQ.SET", "capped", "MAXLEN", "1")
	a.do("SET", "text", "v")
	var many []byte
	for i := range byte(100) {
		many = append(many, 3+i)
	}
	valid := sharedNamePayload(3, 4)
	for _, row := range []struct{ name, key, payload, want string }{
		{"no key", "missing", valid, "-ERR no such key"},
		{"a string key", "text", valid, "-WRONGTYPE"},
		{"retention", "capped", valid, "-ERR the stream has retention"},
		{"a wrong checksum", "s", valid[1:], "-ERR DUMP payload"},
		{"a string payload", "s", string(rdb.AppendString(nil, nil)), "-ERR Bad data format"},
		{"an old first ID", "s", sharedNamePayload(2, 3), "-ERR The ID specified"},
		{"a later ID out of order", "s", sharedNamePayload(3, 5, 4), "-ERR Bad data format"},
		{"entries far larger than the payload", "s", sharedNamePayload(many...), "-ERR the entries exceed"},
	} {
		before := a.do("DUMP", row.key)
		if got := a.do("XQ.APPEND", row.key, row.payload); !strings.HasPrefix(got, row.want) || a.do("DUMP", row.key) != before {
			t.Errorf("%s: got %q, want %q and no change", row.name, got, row.want)
		}
	}
	if got := a.do("XQ.APPEND", "s", valid); got != ":2\r\n" {
		t.Errorf("a valid payload: %q", got)
	}
}
