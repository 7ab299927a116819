package export

import (
	"fmt"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/server/backup/merged"
)

// flatTopic is a topic as the plain stream that replaces it in a file.
type flatTopic struct {
	*merged.Topic
	groups    []merged.Group
	producers idmp.Producers
	scheduled scheduled.Entries
}

func (t *flatTopic) Producers() *idmp.Producers    { return &t.producers }
func (t *flatTopic) Scheduled() *scheduled.Entries { return &t.scheduled }

func (t *flatTopic) EachGroup(fn func(string, *groups.Group) bool) {
	for _, g := range t.groups {
		if !fn(g.Name, g.State) {
			return
		}
	}
}

// flatten converts a topic, and counts what a plain stream can't represent.
func (w *Writer) flatten(t *merged.Topic) *flatTopic {
	flat := &flatTopic{t, t.Groups(), w.producersOf(t), w.scheduledOf(t)}
	w.Losses[lostSharding]++
	for _, g := range flat.groups {
		w.Losses[lostDelays] += t.Delayed(g.Name, w.now)
		if t.HasRecords(g.Name) {
			w.Losses[lostRecords]++
		}
	}
	return flat
}

// placeGroups is withoutQueues for a topic.
func (r *Report) placeGroups(t *flatTopic, kept settings) {
	for i, g := range t.groups {
		if g.Repeated > 0 && kept.isQueue(g.Name) {
			t.groups[i].State = t.Queue(g.Name)
		} else {
			r.Losses[lostDeliveries] += int(g.Repeated)
		}
	}
}

func (w *Writer) producersOf(t *merged.Topic) idmp.Producers {
	producers, all := idmp.New(t.Config.IDMP), t.IdempotentIDs(w.now)
	for _, r := range all {
		pair := idmp.NewPair([]byte(r.Producer), []byte(r.ID))
		if _, known := producers.Find(pair, w.now); !known {
			producers.Record(pair, r.Entry)
		}
	}
	w.Losses[lostShardProducers] += len(all) - producers.IIDs()
	return producers
}

func (w *Writer) scheduledOf(t *merged.Topic) (all scheduled.Entries) {
	for _, e := range t.Scheduled() {
		name := e.Name
		for n := 2; all.Get(e.Name) != nil; n++ {
			e.Name = fmt.Sprintf("%s#%d", name, n)
		}
		if e.Name != name && w.options.For == 0 { // an RDB file has no scheduled entries
			w.Losses[lostScheduleNames]++
		}
		all.Set(&e)
	}
	return all
}
