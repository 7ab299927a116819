package merge

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// JobCounts merges the replies of XQ.JOBS without a state.
func JobCounts(replies []Value, proto wire.Proto) Value {
	total := replies[0].Record()
	for _, reply := range replies[1:] {
		for i, f := range reply.Record() {
			total[i].Value = Sum([]Value{total[i].Value, f.Value})
		}
	}
	return total.Encode(proto)
}

// JobsPage merges pages of XQ.JOBS that began at the same cursor. The result ends where the first
// shard's page does, because that shard may have further jobs before those of the others.
func JobsPage(replies []Value, count int) Value {
	type listed struct {
		cursor string
		job    Value
	}
	var all []listed
	next := commands.LastJobsCursor
	for _, reply := range replies {
		page := reply.List()
		if cursor := string(page[0].Text()); next == commands.LastJobsCursor || cursor != commands.LastJobsCursor && cursor < next {
			next = cursor
		}
		for _, job := range page[1].List() {
			fields := job.List()
			all = append(all, listed{string(fields[len(fields)-1].Text()), job})
		}
	}
	slices.SortFunc(all, func(a, b listed) int { return strings.Compare(a.cursor, b.cursor) })
	var jobs []Value
	size := 0
	for i, l := range all {
		if next != commands.LastJobsCursor && l.cursor > next {
			break
		}
		if i == count || size >= commands.MaxJobsBytes {
			next = all[i-1].cursor
			break
		}
		jobs, size = append(jobs, l.job), size+len(l.job)
	}
	return List(Text(next), List(jobs...))
}
