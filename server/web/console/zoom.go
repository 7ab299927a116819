package console

import (
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// zoom narrows a history to the time that has data, so that the plots of a new node, stream or group
// are not mostly empty.
type zoom struct {
	to    time.Time
	steps int                                            // the maximum
	first func(*overview.Past) int                       // returns the first step with data, or -1
	query func(from time.Time, steps int) *overview.Past // returns nil on failure
}

// maxZooms is enough to get from steps of a day to steps of a minute.
const maxZooms = 3

// toData queries again from the first step with data, which gives finer steps. It keeps all events.
func (z zoom) toData(past *overview.Past) *overview.Past {
	for i := 0; past != nil && i < maxZooms; i++ {
		from := z.to.Add(-day) // long steps have no data in the first hour
		if first := z.first(past); first >= 0 {
			from = past.From.Add(time.Duration(float64(first)*past.Every) * time.Second).Truncate(time.Minute)
		}
		if !from.After(past.From) || !from.Before(z.to) {
			break
		}
		finer := z.query(from, min(z.steps, int(z.to.Sub(from)/time.Minute)))
		if finer == nil {
			break
		}
		finer.Annotations = past.Annotations
		past = finer
	}
	return past
}

// firstKnown returns the index of the first step with data of the cluster or of any stream, or -1.
func firstKnown(past *overview.Past) int {
	if past.Cluster != nil {
		return firstStep(past.Cluster.Added)
	}
	var all []overview.TimeSeries
	for _, s := range past.Streams {
		all = append(all, s.Bytes)
	}
	return firstStep(all...)
}

// firstOfGroup returns a function like firstKnown for one group.
func firstOfGroup(name display.Text) func(*overview.Past) int {
	return func(past *overview.Past) int {
		for _, s := range past.Streams {
			for _, g := range s.Groups {
				if g.Name == name {
					return firstStep(g.Lag, g.Behind)
				}
			}
		}
		return -1
	}
}

func firstStep(all ...overview.TimeSeries) int {
	first := -1
	for _, series := range all {
		i := slices.IndexFunc(series, func(s stats.Step) bool { return s.Known })
		if i >= 0 && (first < 0 || i < first) {
			first = i
		}
	}
	return first
}
