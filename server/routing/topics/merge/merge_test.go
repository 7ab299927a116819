package merge_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
	"github.com/millrace-io/millrace/streams"
)

var spec = topic.Spec{Shards: 8}

// drawEntries returns the entries of a topic, in order.
func drawEntries(t *rapid.T) (all merge.Entries) {
	for i, shard := range rapid.SliceOfN(rapid.IntRange(0, spec.Shards-1), 0, 200).Draw(t, "shards") {
		id := streams.ID{Ms: uint64(i + 1), Seq: uint64(shard)}
		all = append(all, merge.Entry{ID: id, Value: merge.Text(id.String())})
	}
	return all
}

// pageOf is what a span returns from an entry on, after a trip through the encoding.
func pageOf(all merge.Entries, span topic.Span, from streams.ID, size int64) (p merge.Page) {
	for _, e := range all[max(slices.IndexFunc(all, func(e merge.Entry) bool { return e.ID == from }), 0):] {
		if shard := spec.ShardOfID(e.ID); shard < span.First || shard > span.Last {
			continue
		}
		if p.Entries.Len() == size {
			p.Next = e.ID
			break
		}
		p.Entries = append(p.Entries, e)
	}
	return p.Encode().Page()
}

// wantPrefix checks that a page skips no entry, and that its cursor does not either.
func wantPrefix(t *rapid.T, all merge.Entries, got merge.Page, reverse bool) {
	n := len(got.Entries)
	if !bytes.Equal(got.Entries.AppendTo(nil), all[:n].AppendTo(nil)) {
		t.Fatalf("got %v, want the start of %v", got.Entries, all)
	}
	if n < len(all) && got.Next != all[n].ID && (got.Next.IsZero() || got.Next.Less(all[n].ID) == reverse) {
		t.Fatalf("the cursor %v skips %v", got.Next, all[n].ID)
	}
}

// Spans may split at any time, and pages may end early.
func TestScanReadsLikeOneStream(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := drawEntries(t)
		s := merge.Scan{
			Count: rapid.SampledFrom([]int64{commands.Unlimited, 1, 7, 50}).Draw(t, "count"), Reverse: rapid.Bool().Draw(t, "reverse"),
			MaxBytes: rapid.Int64Range(1, 5000).Draw(t, "bytes"), Budgeted: rapid.Bool().Draw(t, "budgeted"),
			Cursors: []merge.Cursor{{Span: topic.Span{Last: 2}}, {Span: topic.Span{First: 3, Last: 7}}},
		}
		if s.Reverse {
			slices.Reverse(all)
		}
		for !s.Done() {
			cursors, size := s.Wanted()
			var spans []topic.Span
			var pages []merge.Page
			for _, c := range cursors {
				for c.Len() > 0 {
					span := topic.Span{First: c.First, Last: rapid.IntRange(c.First, c.Last).Draw(t, "split")}
					spans, c.First = append(spans, span), span.Last+1
					pages = append(pages, pageOf(all, span, c.Next, rapid.Int64Range(1, size).Draw(t, "size")))
				}
			}
			s.Add(spans, pages)
		}
		got := s.Result()
		wantPrefix(t, all, got, s.Reverse)
		if want := merge.LowerLimit(s.Count, all.Len()); got.Entries.Len() != want && !s.Budgeted && got.Entries.Size() <= s.MaxBytes {
			t.Fatalf("%d entries, want %d", len(got.Entries), want)
		}
	})
}

func TestClaimsSkipNoEntry(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all, limit := drawEntries(t), rapid.Int64Range(1, 30).Draw(t, "limit")
		var pages []merge.Page
		for shard := range spec.Shards {
			pages = append(pages, pageOf(all, topic.Span{First: shard, Last: shard}, streams.ID{}, limit))
		}
		selected := merge.Selection(pages, limit)
		wantPrefix(t, all, selected, false)
		var claims []merge.Claim
		var lasts []streams.ID
		for shard, list := range selected.Entries.PerShard(spec) {
			p := pageOf(all, topic.Span{First: shard, Last: shard}, streams.ID{}, rapid.Int64Range(0, list.Len()).Draw(t, "claimed"))
			claims, lasts = append(claims, merge.Claim{Next: p.Next, Claimed: p.Entries}.Encode().Claim()), append(lasts, list.LastID())
		}
		got := merge.Claims(claims, lasts, selected.Next)
		passed := slices.DeleteFunc(got.Claimed, func(e merge.Entry) bool { return !got.Next.IsZero() && !e.ID.Less(got.Next) })
		wantPrefix(t, all, merge.Page{Entries: passed, Next: got.Next}, false)
	})
}

func TestPendingSummaryIsThatOfOneStream(t *testing.T) {
	summary := func(es merge.Entries) merge.Value {
		p := merge.Pending{Count: es.Len(), Last: es.LastID(), Consumers: map[string]int64{}}
		for _, e := range es {
			p.First = es[0].ID
			p.Consumers[fmt.Sprint(e.ID.Ms%3)]++
		}
		return p.Encode(wire.RESP3)
	}
	rapid.Check(t, func(t *rapid.T) {
		all := drawEntries(t)
		shards := []merge.Pending{summary(nil).Pending()}
		for _, list := range all.PerShard(spec) {
			shards = append(shards, summary(list).Pending())
		}
		if got := merge.Summaries(shards).Encode(wire.RESP3); !bytes.Equal(got, summary(all)) {
			t.Fatalf("got %q, want %q", got, summary(all))
		}
	})
}

// list encodes words as integers or strings. A dash is the empty string.
func list(words string) merge.Value {
	var values []merge.Value
	for word := range strings.FieldsSeq(words) {
		v := merge.Text(strings.TrimPrefix(word, "-"))
		if n, ok := commands.ParseInt([]byte(word)); ok {
			v = merge.Int(n)
		}
		values = append(values, v)
	}
	return merge.List(values...)
}

func TestRepliesAreMerged(t *testing.T) {
	report := func(shards []merge.Value) merge.Value {
		return merge.Report{}.Record(merge.Parse(shards, merge.Value.Record)).Encode(wire.RESP2)
	}
	redrive := func(shards []merge.Value) merge.Value {
		return merge.Redrives(merge.Parse(shards, merge.Value.Redrive), streams.ID{Ms: 9}).Encode()
	}
	named := merge.Named{IDs: []streams.ID{{Ms: 3}, {Ms: 1, Seq: 1}, {Ms: 2}}, Owners: []int{0, 1, 0}}
	for name, row := range map[string]struct {
		how                 merge.Func
		first, second, want string
	}{
		"fields in another order":  {report, "lag 1 idle 5", "idle 3 lag 2", "lag 3 idle 3"},
		"a shard at a lower level": {report, "lag 10", "lag 99 parked 2", "lag 109 parked 2"},
		"one shard can deliver":    {report, "lag 1 blocked-by rate", "lag 1 blocked-by -", "lag 2 blocked-by -"},
		"the other is empty":       {report, "lag 1 blocked-by rate", "lag 0 blocked-by -", "lag 1 blocked-by rate"},
		"two owners":               {report, "owner ann inactive -1", "owner bob inactive 7", "owner - inactive 7"},
		"the safe position":        {report, "last-delivered-id 10-0", "last-delivered-id 9-1", "last-delivered-id 9-1"},
		"a result for each ID":     {named.Results, "7 9", "8", "7 8 9"},
		"an unclaimed entry":       {named.Claimed, "2-0", "1-1", "1-1 2-0"},
		"a shard stops early":      {redrive, "0-0 2", "5-1 1", "5-1 3"},
	} {
		if got := row.how([]merge.Value{list(row.first), list(row.second)}); !bytes.Equal(got, list(row.want)) {
			t.Errorf("%s: got %q, want %s", name, got, row.want)
		}
	}
}
