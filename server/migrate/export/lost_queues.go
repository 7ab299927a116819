package export

import (
	"fmt"
	"slices"
)

// maxNamedQueues bounds the size of a report.
const maxNamedQueues = 100

// loseQueue records a work queue that is exported as a plain consumer group.
func (r *Report) loseQueue(database int, stream, group string) {
	r.Losses[lostQueues]++
	if len(r.queues) < maxNamedQueues {
		r.queues = append(r.queues, fmt.Sprintf("  group %.200q of %.200q in database %d", group, stream, database))
	}
}

func (r *Report) queueLines() []string {
	lines := slices.Clone(r.queues)
	if more := r.Losses[lostQueues] - len(lines); more > 0 {
		lines = append(lines, fmt.Sprintf("  and %d more", more))
	}
	return lines
}
