package stats

import (
	"cmp"
	"slices"

	"github.com/millrace-io/millrace/internal/display"
)

// maxListedTypes limits the types of a group in replies and metrics.
const maxListedTypes = 100

// TypeBacklog is the part of Queue.Runnable that has one type of job.
type TypeBacklog struct {
	Type     display.Text `json:"type"`
	Runnable int64        `json:"runnable"`
}

// LargestBacklogs adds up the backlogs of each type, in place, and keeps the largest. They are sorted by
// size, largest first, and then by name.
func LargestBacklogs(all []TypeBacklog) []TypeBacklog {
	byName := func(a, b TypeBacklog) int { return cmp.Compare(a.Type, b.Type) }
	all = mergeEqual(all, byName, func(to, from *TypeBacklog) { to.Runnable += from.Runnable })

	slices.SortStableFunc(all, func(a, b TypeBacklog) int { return cmp.Compare(b.Runnable, a.Runnable) })
	return all[:min(len(all), maxListedTypes)]
}
