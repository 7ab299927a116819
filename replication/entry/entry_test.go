package entry_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/replication/entry"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// batch is a batch with all its requests.
type batch struct {
	origin entry.Origin
	number uint64
	reqs   []entry.Request // includes the commands of transactions
	awaits bool
}

func (ba *batch) appendTo(b []byte) []byte {
	at := len(b)
	b = entry.AppendBatch(b, ba.origin, ba.number, ba.count())
	if ba.awaits {
		entry.MarkAwaiting(b[at:])
	}
	for i := range ba.reqs {
		b = ba.reqs[i].AppendTo(b)
	}
	return b
}

// count counts the requests without the commands of transactions.
func (ba *batch) count() int {
	n := len(ba.reqs)
	for _, r := range ba.reqs {
		n -= int(commands(&r))
	}
	return n
}

func commands(r *entry.Request) uint64 {
	if r.Transaction == nil {
		return 0
	}
	return r.Transaction.Commands
}

func (ba *batch) size() int {
	n := entry.BatchHeadSize
	for i := range ba.reqs {
		r := &ba.reqs[i]
		n += entry.SizeOf(r.Args, r.Note, watchOf(r))
	}
	return n
}

func args(words ...string) [][]byte {
	var a [][]byte
	for _, w := range words {
		a = append(a, []byte(w))
	}
	return a
}

func goldenBatches() []batch {
	return []batch{
		{origin: entry.Origin{Node: 0x1122334455667788, Boot: 0x99}, number: 7, reqs: []entry.Request{
			{Args: args("expire"), Internal: true},
			{Args: args("XADD", "s", "*", "f", "v")},
			{Args: args("XACK", "s", "g", "1-1"), DB: 200, RESP3: true},
		}},
		{origin: entry.Origin{Node: 2, Boot: 1}, number: 1, reqs: []entry.Request{
			{Args: args("XREADGROUP", ""), RESP3: true, Woken: true},
			{Transaction: &entry.Transaction{Commands: 1, Watch: []entry.Watched{{DB: 1, Key: []byte("w"), Index: 9, Ordinal: 2}}}},
			{Args: args("SET", "k", "v")},
		}},
	}
}

// notedBatches have requests with a note.
func notedBatches() []batch {
	return []batch{{origin: entry.Origin{Node: 3, Boot: 2}, number: 5, reqs: []entry.Request{
		{Args: args("EVAL", "return 1", "0"), Note: []byte("\x01ann\x00+@all")},
		{Transaction: &entry.Transaction{Commands: 2}},
		{Args: args("EVAL", "return 1", "0"), Note: []byte{1}},
		{Args: args("SET", "k", "v")},
	}}}
}

// notedTransaction has a transaction with a note of its own.
func notedTransaction() []batch {
	return []batch{{origin: entry.Origin{Node: 3, Boot: 2}, number: 5, reqs: []entry.Request{
		{Transaction: &entry.Transaction{Commands: 1}, Note: []byte("ranges")},
		{Args: args("DEL", "s")},
	}}}
}

// stoppingTransaction has a command before which its transaction may end, and a transaction that depends on that.
func stoppingTransaction() []batch {
	return []batch{{origin: entry.Origin{Node: 3, Boot: 2}, number: 5, reqs: []entry.Request{
		{Transaction: &entry.Transaction{Commands: 2}},
		{Args: args("BLPOP", "l", "0"), Stops: true},
		{Args: args("RPUSH", "m", "x")},
		{Args: args("BLPOP", "m", "0"), Woken: true},
		{Transaction: &entry.Transaction{Commands: 1, Continues: true}},
		{Args: args("DEL", "s")},
	}}}
}

// routedBatches have slot assignment versions and a forwarded request.
func routedBatches() []batch {
	forwarded := &entry.Forwarded{Node: 4, Session: 1<<32 + 3, Number: 300, Heard: 17}
	return []batch{{origin: entry.Origin{Node: 3, Boot: 2}, number: 6, awaits: true, reqs: []entry.Request{
		{Args: args("take", "1", "2", "3", "4"), Internal: true},
		{Args: args("SET", "k", "v"), Slots: 200},
		{Transaction: &entry.Transaction{Commands: 1}, Slots: 200, Forwarded: forwarded},
		{Args: args("GET", "k")},
	}}}
}

const goldenTime = 1_700_000_000_123

func appendEntry(timeMs int64, batches []batch) []byte {
	b := entry.AppendHeader(nil, 1, timeMs)
	for i := range batches {
		b = entry.AppendSized(b, batches[i].appendTo)
	}
	return b
}

// TestFormat compares the bytes: later versions must always be able to read entries of this one.
func TestFormat(t *testing.T) {
	compareGolden(t, "testdata/entry-2.golden", goldenBatches())
	compareGolden(t, "testdata/entry-2-note.golden", notedBatches())
	compareGolden(t, "testdata/entry-2-routed.golden", routedBatches())
	compareGolden(t, "testdata/entry-2-transaction-note.golden", notedTransaction())
	compareGolden(t, "testdata/entry-2-stops.golden", stoppingTransaction())
}

func compareGolden(t *testing.T, path string, batches []batch) {
	got := appendEntry(goldenTime, batches)
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Fatalf("%s: the format of entries changed:\n got %x\nwant %x", path, got, want)
	}
}

// TestOldFormat reads entries that standalone nodes wrote before clustering existed.
func TestOldFormat(t *testing.T) {
	b, err := os.ReadFile("testdata/entry-1.golden")
	if err != nil {
		t.Fatal(err)
	}
	e, err := entry.Read(b)
	if err != nil || e.Time != goldenTime {
		t.Fatalf("header %+v, %v", e, err)
	}
	var got []string
	for {
		var p entry.Batch
		more, err := e.Next(&p)
		if err != nil {
			t.Fatal(err)
		}
		if !more {
			break
		}
		for p.Count > 0 {
			var r entry.Request
			if err := p.Next(&r); err != nil {
				t.Fatal(err)
			}
			got = append(got, fmt.Sprintf("%v %s internal %v woken %v db %d RESP3 %v", p.Old, r.Args[0], r.Internal, r.Woken, r.DB, r.RESP3))
		}
	}
	want := []string{
		"true expire internal true woken false db 0 RESP3 false", "true XADD internal false woken false db 0 RESP3 false",
		"true XACK internal false woken false db 200 RESP3 true", "true XREADGROUP internal false woken true db 0 RESP3 true",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func TestWhatIsWrittenIsRead(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now := rapid.Int64().Draw(t, "time")
		var batches []batch
		b := entry.AppendHeader(nil, 1, now)
		size := entry.HeaderSize
		for range rapid.IntRange(0, 4).Draw(t, "batches") {
			p := drawBatch(t)
			if rapid.Bool().Draw(t, "encoded") {
				b = entry.AppendEncoded(b, p.appendTo(nil))
			} else {
				b = entry.AppendSized(b, p.appendTo)
			}
			size += p.size()
			batches = append(batches, p)
		}
		if len(b) > size {
			t.Fatalf("%d bytes, announced %d", len(b), size)
		}
		compareEntry(t, b, now, batches)
	})
}

func drawBatch(t *rapid.T) batch {
	p := batch{origin: entry.Origin{Node: rapid.Uint64().Draw(t, "node"), Boot: rapid.Uint64().Draw(t, "boot")}, number: rapid.Uint64().Draw(t, "number")}
	for range rapid.IntRange(0, 5).Draw(t, "requests") {
		if rapid.Bool().Draw(t, "transaction") {
			commands := rapid.IntRange(0, 3).Draw(t, "commands")
			p.reqs = append(p.reqs, entry.Request{Transaction: &entry.Transaction{Commands: uint64(commands)}})
			for range commands {
				p.reqs = append(p.reqs, drawCommand(t))
			}
		} else {
			p.reqs = append(p.reqs, drawCommand(t))
		}
	}
	return p
}

func drawCommand(t *rapid.T) entry.Request {
	r := entry.Request{
		DB: rapid.IntRange(0, 1000).Draw(t, "db"), RESP3: rapid.Bool().Draw(t, "RESP3"),
		Woken: rapid.Bool().Draw(t, "woken"), Internal: rapid.Bool().Draw(t, "internal"), Stops: rapid.Bool().Draw(t, "stops"),
	}
	for range rapid.IntRange(1, 4).Draw(t, "argc") {
		r.Args = append(r.Args, rapid.SliceOfN(rapid.Byte(), 0, 300).Draw(t, "arg"))
	}
	if rapid.Bool().Draw(t, "noted") {
		r.Note = rapid.SliceOfN(rapid.Byte(), 1, 300).Draw(t, "note")
	}
	return r
}

func compareEntry(t *rapid.T, b []byte, now int64, batches []batch) {
	e, err := entry.Read(b)
	if err != nil {
		t.Fatal(err)
	}
	if e.Time != now {
		t.Fatalf("time %d, want %d", e.Time, now)
	}
	var got entry.Batch
	for i := range batches {
		if more, err := e.Next(&got); err != nil || !more {
			t.Fatalf("batch %d: %v %v", i, more, err)
		}
		want := &batches[i]
		if got.Origin != want.origin || got.Number != want.number || got.Count != uint64(want.count()) {
			t.Fatalf("batch %d: got %+v, want %+v", i, got, *want)
		}
		var g entry.Request // also reused
		for j, r := range want.reqs {
			if err := got.Next(&g); err != nil {
				t.Fatal(err)
			}
			if g.DB != r.DB || g.RESP3 != r.RESP3 || g.Woken != r.Woken || g.Internal != r.Internal || g.Stops != r.Stops || !bytes.Equal(g.Note, r.Note) ||
				(g.Transaction != nil) != (r.Transaction != nil) || commands(&g) != commands(&r) || !slices.EqualFunc(g.Args, r.Args, bytes.Equal) {
				t.Fatalf("request %d: got %+v, want %+v", j, g, r)
			}
		}
		if got.Count != 0 {
			t.Fatalf("batch %d: %d requests too many", i, got.Count)
		}
	}
	if more, err := e.Next(&got); more || err != nil {
		t.Fatalf("behind the last batch: %v %v", more, err)
	}
}

// FuzzRead decodes any bytes. It must end with ErrInvalid, or at the end of the entry.
func FuzzRead(f *testing.F) {
	f.Add(appendEntry(goldenTime, goldenBatches()))
	f.Add(appendEntry(goldenTime, notedBatches()))
	f.Add(appendEntry(goldenTime, notedTransaction()))
	f.Add([]byte{2})
	old, err := os.ReadFile("testdata/entry-1.golden")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(old)
	f.Fuzz(func(t *testing.T, b []byte) {
		if err := readAll(b); err != nil && !errors.Is(err, entry.ErrInvalid) {
			t.Fatalf("unknown error %v", err)
		}
	})
}

func readAll(b []byte) error {
	e, err := entry.Read(b)
	for err == nil {
		var p entry.Batch
		var more bool
		more, err = e.Next(&p)
		if !more {
			break
		}
		for err == nil && p.Count > 0 {
			var r entry.Request
			err = p.Next(&r)
			for n := commands(&r); err == nil && n > 0; n-- {
				err = p.Next(&r)
			}
		}
	}
	return err
}

func watchOf(r *entry.Request) []entry.Watched {
	if r.Transaction == nil {
		return nil
	}
	return r.Transaction.Watch
}

func TestGoldenSteppedHeader(t *testing.T) {
	want, err := os.ReadFile("testdata/entry-3.golden")
	if err != nil {
		t.Fatal(err)
	}
	if got := entry.AppendSteppedHeader(nil, 6, goldenTime, 2); !bytes.Equal(got, want) {
		t.Errorf("the format changed:\n got %x\nwant %x", got, want)
	}
	if e, err := entry.Read(want); err != nil || e.Level != 6 || e.Time != goldenTime || e.Steps != 2 || e.More() {
		t.Errorf("read as %+v, %v", e, err)
	}
}
