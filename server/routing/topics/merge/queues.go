package merge

import (
	"cmp"
	"math"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// Summaries adds up the summaries of XPENDING.
func Summaries(shards []Pending) Pending {
	sum := Pending{Consumers: map[string]int64{}}
	for _, p := range shards {
		sum.Count += p.Count
		sum.First, sum.Last = earlierCursor(sum.First, p.First), topic.Higher(sum.Last, p.Last)
		for name, n := range p.Consumers {
			sum.Consumers[name] += n
		}
	}
	return sum
}

// Selection returns up to limit entries of some pages that no unread entry precedes.
func Selection(shards []Page, limit int64) (p Page) {
	for _, shard := range shards {
		p.Next = earlierCursor(p.Next, shard.Next)
		p.Entries = append(p.Entries, shard.Entries...)
	}
	if p.Entries.Sorted().Len() > limit {
		p.Next = earlierCursor(p.Next, p.Entries[limit].ID)
	}
	p.Entries = slices.DeleteFunc(p.Entries, func(e Entry) bool { return !p.Next.IsZero() && !e.ID.Less(p.Next) })
	return p
}

// Claims merges the claims of a selection that ends before next. lasts has each shard's last selected
// entry. The cursor stays before what a shard has not reached.
func Claims(shards []Claim, lasts []streams.ID, next streams.ID) Claim {
	all := Claim{Next: next}
	for i, c := range shards {
		if !lasts[i].Less(c.Next) {
			all.Next = earlierCursor(all.Next, c.Next)
		}
		all.Claimed = append(all.Claimed, c.Claimed...)
		all.Deleted = append(all.Deleted, c.Deleted...)
	}
	all.Claimed.Sorted()
	all.Deleted.Sorted()
	return all
}

// Redrives merges the redrives of a selection that ends before next.
func Redrives(shards []Redrive, next streams.ID) Redrive {
	all := Redrive{Next: next}
	for _, r := range shards {
		all.Next = earlierCursor(all.Next, r.Next)
		all.Moved += r.Moved
	}
	return all
}

// Schedules returns a page of scheduled entries, by time and name. Without AFTER, it includes all of
// its last millisecond.
func Schedules(shards [][]Schedule, wanted commands.Selection) (page []Value) {
	all := slices.Concat(shards...)
	slices.SortStableFunc(all, func(a, b Schedule) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Name, b.Name)) })
	for i, s := range all {
		// Shards can have the same name, and AFTER could not resume between them.
		if int64(i) >= wanted.Count && (s.At != all[i-1].At || wanted.After && s.Name != all[i-1].Name) {
			break
		}
		page = append(page, s.Value)
	}
	return page
}

// NamedJob merges the replies of XQ.JOB with NAME. It returns the schedule that is due first, or
// else the latest job.
func NamedJob(replies []Value) Value {
	return slices.MaxFunc(replies, func(a, b Value) int {
		dueA, idA := rankOfJob(a.Record())
		dueB, idB := rankOfJob(b.Record())
		return cmp.Or(cmp.Compare(dueB, dueA), idA.Compare(idB))
	})
}

func rankOfJob(job Record) (due int64, id streams.ID) {
	switch string(job.Get("state").Text()) {
	case "scheduled":
		if job.Get("id").IsNull() { // with ORNEW, an entry can be scheduled too
			return job.Get("due").Int(), id
		}
	case "unknown":
		return math.MaxInt64, id
	}
	return math.MaxInt64, job.Get("id").ID()
}

// Canceled merges the itemized replies of XQ.CANCEL. It returns the number of canceled schedules, and
// for each shard the names that were canceled only in others.
func Canceled(names [][]byte, replies []Value) (total int64, others [][][]byte) {
	shards := make([][]Value, len(replies))
	anywhere := make([]bool, len(names))
	for shard, reply := range replies {
		shards[shard] = reply.List()
		for i, removed := range shards[shard] {
			total += removed.Int()
			anywhere[i] = anywhere[i] || removed.Int() > 0
		}
	}
	others = make([][][]byte, len(replies))
	for shard, list := range shards {
		for i, removed := range list {
			if anywhere[i] && removed.Int() == 0 {
				others[shard] = append(others[shard], names[i])
			}
		}
	}
	return total, others
}
