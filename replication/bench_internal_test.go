package replication

// White-box: entries are made and applied without a log in between.

import (
	"bytes"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/replication/entry"
	"github.com/millrace-io/millrace/resp/wire"
)

// busywork is a state machine that only counts its requests, and answers OK.
type busywork struct {
	StateMachine
	Keyed
	applied uint64
}

func (*busywork) Begin(uint64, int64)              {}
func (*busywork) Ready() ([]blocking.Signal, bool) { return nil, false }
func (*busywork) NextUpkeep(bool) int64            { return 0 }
func (*busywork) View() View                       { return nil }

func (b *busywork) Apply(_ *Request, _ uint32, out []byte) ([]byte, *blocking.Wait) {
	b.applied++
	return append(out, "+OK\r\n"...), nil
}

// discardReply is a Replier that drops the reply.
type discardReply struct{}

func (discardReply) Fill(Outcome, []byte) {}

// additions returns requests like those of a pipeline of XADD.
func additions(n int) []*Request {
	value := bytes.Repeat([]byte{'x'}, 100)
	reqs := make([]*Request, n)
	for i := range reqs {
		reqs[i] = &Request{Kind: Change, Proto: wire.RESP2, Args: append(args("XADD", "stream", "*", "field"), value), To: discardReply{}}
	}
	return reqs
}

// eachDepth runs a benchmark for batches of several sizes, and reports the time per request.
func eachDepth(b *testing.B, bench func(b *testing.B, p *Partition, reqs []*Request)) {
	for _, n := range []int{1, 16, 128, 1024} {
		b.Run(fmt.Sprintf("value=100B/requests=%d", n), func(b *testing.B) {
			b.ReportAllocs()
			bench(b, idle(Origin{Node: 1, Boot: 2}), additions(n))
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(n), "ns/request")
		})
	}
}

// idle returns a partition that was never started: it has no log.
func idle(o Origin) *Partition {
	return New(new(busywork), Options{Origin: o, Flush: func() {}, Logger: slog.New(slog.DiscardHandler)})
}

// entryOf builds an entry as a leader's proposer does. Its batch is then in flight.
func (p *Partition) entryOf(reqs []*Request) []byte {
	own := p.outbox.newBatch()
	own.reqs = append(own.reqs, reqs...)
	p.outbox.add(own, time.Time{})
	return entryAround(own)
}

func entryAround(own *batch) []byte {
	b := make([]byte, 0, entry.HeaderSize+own.encodedSize())
	return entry.AppendSized(entry.AppendHeader(b, feature.First, time.Hour.Milliseconds()), own.appendTo)
}

// BenchmarkEncode makes the entry of a batch.
func BenchmarkEncode(b *testing.B) {
	eachDepth(b, func(b *testing.B, p *Partition, reqs []*Request) {
		b.SetBytes(int64(len(p.entryOf(reqs))))
		own := p.outbox.applied(1)
		for b.Loop() {
			entryAround(own)
		}
	})
}

// BenchmarkApplyOwn makes entries and applies them, as a leader does: it has the batch in its outbox, and fills
// a reply for each request. The state machine does nothing.
func BenchmarkApplyOwn(b *testing.B) {
	eachDepth(b, func(b *testing.B, p *Partition, reqs []*Request) {
		index := uint64(0)
		for b.Loop() {
			index++
			p.applier.apply(&raft.Log{Index: index, Data: p.entryOf(reqs)})
		}
		if got := p.state.origins.of(p.Origin.Node).number; got != index || p.outbox.seen() != index {
			b.Fatalf("%d of %d entries were applied, %d as the outbox's own", got, index, p.outbox.seen())
		}
	})
}

// BenchmarkApplyDecoded applies another node's entries, as a follower or a startup replay does. Building the entries is not timed.
func BenchmarkApplyDecoded(b *testing.B) {
	eachDepth(b, func(b *testing.B, p *Partition, reqs []*Request) {
		entry := p.entryOf(reqs) // the first batch of its origin
		b.SetBytes(int64(len(entry)))
		other := idle(Origin{Node: 3, Boot: 4})
		index := uint64(0)
		for b.Loop() {
			index++
			other.state.origins = origins{} // else the batch would be skipped, as it was applied before
			other.applier.apply(&raft.Log{Index: index, Data: entry})
		}
		applied, want := other.state.machine.(*busywork).applied, index*uint64(len(reqs))
		if got := other.state.origins.of(p.Origin.Node); got != (originState{p.Origin, 1}) || applied != want {
			b.Fatalf("the entry was applied as batch %+v, %d requests of %d", got, applied, want)
		}
	})
}
