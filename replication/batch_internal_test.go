package replication

import (
	"bytes"
	"os"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/replication/entry"
	"github.com/millrace-io/millrace/resp/wire"
)

func args(words ...string) [][]byte {
	var a [][]byte
	for _, w := range words {
		a = append(a, []byte(w))
	}
	return a
}

const goldenTime = 1_700_000_000_123

// The golden files belong to package entry. The log must contain every request field that they contain, and no reads.
func TestBatchesAreWhatTheLogHolds(t *testing.T) {
	for path, batches := range map[string][]batch{
		"entry/testdata/entry-2.golden": {
			{origin: Origin{Node: 0x1122334455667788, Boot: 0x99}, number: 7, reqs: []*Request{
				{Args: args("expire"), Kind: Internal},
				{Args: args("XADD", "s", "*", "f", "v"), Proto: wire.RESP2},
				{Args: args("XLEN", "s"), Kind: Read},
				{Args: args("XACK", "s", "g", "1-1"), DB: 200, Proto: wire.RESP3},
			}},
			{origin: Origin{Node: 2, Boot: 1}, number: 1, reqs: []*Request{
				{Args: args("XREADGROUP", ""), Proto: wire.RESP3, Woken: true},
				{Exec: []*Request{{Args: args("SET", "k", "v"), InExec: true}}, Watch: []Watched{{DB: 1, Key: []byte("w"), Index: 9, Ordinal: 2}}},
			}},
		},
		"entry/testdata/entry-2-note.golden": {{origin: Origin{Node: 3, Boot: 2}, number: 5, reqs: []*Request{
			{Args: args("EVAL", "return 1", "0"), Proto: wire.RESP2, Note: []byte("\x01ann\x00+@all")},
			{Exec: []*Request{{Args: args("EVAL", "return 1", "0"), InExec: true, Note: []byte{1}}, {Args: args("SET", "k", "v"), InExec: true}}},
		}}},
	} {
		want, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		got, size := entry.AppendHeader(nil, feature.First, goldenTime), entry.HeaderSize
		for i := range batches {
			got = entry.AppendSized(got, batches[i].appendTo)
			size += batches[i].encodedSize()
		}
		if !bytes.Equal(got, want) {
			t.Errorf("%s:\n got %x\nwant %x", path, got, want)
		}
		if len(got) > size {
			t.Errorf("%s: %d bytes, announced %d", path, len(got), size)
		}
		compareDecoded(t, got, batches)
	}
}

func compareDecoded(t *testing.T, encoded []byte, batches []batch) {
	t.Helper()
	e, err := entry.Read(encoded)
	if err != nil {
		t.Fatal(err)
	}
	reqs := []*Request{{Args: args("an", "earlier", "one"), Woken: true}}
	for i := range batches {
		var b entry.Batch
		if more, err := e.Next(&b); !more || err != nil {
			t.Fatalf("batch %d: %v %v", i, more, err)
		}
		reqs = reqs[:0]
		for b.Count > 0 {
			if reqs, err = decodeRequest(reqs, &b); err != nil {
				t.Fatal(err)
			}
		}
		if again := appendLogged(nil, reqs, false); !bytes.Equal(again, appendLogged(nil, batches[i].reqs, false)) {
			t.Errorf("batch %d: decoded and encoded again it is %q", i, again)
		}
		for _, r := range reqs {
			for _, c := range r.Exec {
				if !c.InExec {
					t.Errorf("batch %d: a command of a transaction may wait", i)
				}
			}
		}
	}
}

func TestReplicaAppliesEveryRequestOfALargeBatch(t *testing.T) {
	for _, n := range []int{decodedAtOnce - 1, decodedAtOnce, decodedAtOnce + 1, 3 * decodedAtOnce} {
		p := idle(Origin{Node: 3, Boot: 4})
		p.applier.apply(&raft.Log{Index: 1, Data: idle(Origin{Node: 1, Boot: 2}).entryOf(additions(n))})
		if got := p.state.machine.(*busywork).applied; got != uint64(n) {
			t.Errorf("%d of %d", got, n)
		}
	}
}
