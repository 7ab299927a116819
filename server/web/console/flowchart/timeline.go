package flowchart

import (
	"cmp"

	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
)

const (
	// maxStepTracks is the number of steps up to which each has its own track.
	maxStepTracks = 30
	// slots is the horizontal resolution, which bounds the spans of a track.
	slots = 400
)

// Timeline shows when steps have waited and run.
type Timeline struct {
	xq.Interval         // from the first release to the latest event
	Tracks      []Track // only of steps that have times
	OfBoxes     bool    // each track has the steps of a box, rather than one step
}

// Track is a row of a timeline.
type Track struct {
	Box     *Box
	Waiting []Span // when any of the steps has waited
	Running []Span
	Failed  []Span // the last attempts of the dead and parked steps
	// Waited and Ran are the longest intervals of a step.
	Waited, Ran xq.Interval
}

// NewTimeline returns nil if no step has a known time. now is in Unix ms.
func NewTimeline(g *Graph, now int64) *Timeline {
	boxes := g.Boxes()
	var steps []xq.Step
	for _, b := range boxes {
		steps = append(steps, b.Steps...)
	}

	t := &Timeline{OfBoxes: len(steps) > maxStepTracks}
	for _, s := range steps {
		waited, ran := s.Times(now)
		t.include(waited)
		t.include(ran)
	}
	if t.From == 0 {
		return nil
	}

	if !t.OfBoxes {
		boxes = nil
		for i := range steps {
			boxes = append(boxes, newBox(steps[i:i+1]))
		}
	}
	for _, b := range boxes {
		if track := t.trackOf(b, now); cmp.Or(track.Waited, track.Ran) != (xq.Interval{}) {
			t.Tracks = append(t.Tracks, track)
		}
	}
	return t
}

// Middle returns the first half of the timeline.
func (t *Timeline) Middle() xq.Interval { return xq.Interval{From: t.From, To: t.From + t.Millis()/2} }

func (t *Timeline) include(i xq.Interval) {
	if i.From != 0 {
		t.From = min(cmp.Or(t.From, i.From), i.From)
		t.To = max(t.To, i.To)
	}
}

func (t *Timeline) trackOf(b *Box, now int64) Track {
	track := Track{Box: b}
	var waiting, running, failed [slots]bool
	for _, s := range b.Steps {
		waited, ran := s.Times(now)
		track.Waited = longer(track.Waited, waited)
		track.Ran = longer(track.Ran, ran)

		t.mark(&waiting, waited)
		if s.State == xqreply.JobDead || s.State == xqreply.JobParked {
			t.mark(&failed, cmp.Or(ran, xq.Interval{From: waited.To, To: waited.To})) // its end may be unknown
		} else {
			t.mark(&running, ran)
		}
	}

	track.Waiting = spansOf(waiting[:])
	track.Running = spansOf(running[:])
	track.Failed = spansOf(failed[:])
	return track
}

func longer(a, b xq.Interval) xq.Interval {
	if a.From == 0 || b.Millis() > a.Millis() {
		return b
	}
	return a
}

// mark sets the slots of an interval, and at least one.
func (t *Timeline) mark(occupied *[slots]bool, i xq.Interval) {
	if i.From == 0 {
		return
	}

	slotOf := func(ms int64) int64 { return (ms - t.From) * slots / max(t.Millis(), 1) }
	first := min(slotOf(i.From), slots-1)
	for slot := first; slot < max(slotOf(i.To), first+1); slot++ {
		occupied[slot] = true
	}
}

// spansOf returns the runs of occupied slots.
func spansOf(occupied []bool) (spans []Span) {
	const slotWidth = Percent(100.0 / slots)
	for i, isSet := range occupied {
		switch {
		case isSet && i > 0 && occupied[i-1]:
			spans[len(spans)-1].Width += slotWidth
		case isSet:
			spans = append(spans, Span{Percent(i) * slotWidth, slotWidth})
		}
	}
	return spans
}
