package export

import (
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// maxNamedQueues bounds the size of a report.
const maxNamedQueues = 100

// loseQueuesOf records the work queues of a key, if it is a stream.
func (r *Report) loseQueuesOf(database int, k *keyspace.Key) {
	if k.Kind() != keyspace.StreamKind {
		return
	}
	s, _ := k.Stream()
	s.EachGroup(func(name string, g *groups.Group) bool {
		if g.Policy().Queue() {
			r.loseQueue(database, k.Name(), name)
		}
		return true
	})
}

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
