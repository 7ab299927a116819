package messaging

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// reportInterval is the pause between reports, which leaves time for acknowledgments.
const reportInterval = 100 * time.Millisecond

// reportQueue holds the latest unsent error and progress of each message.
type reportQueue struct {
	added     chan struct{} // wakes the session; never closed
	notBefore time.Time
	warned    bool

	mu     sync.Mutex // covers unsent, to which handlers add
	unsent map[*flight]Report
}

func (q *reportQueue) update(f *flight, change func(*Report)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.unsent == nil {
		q.unsent = map[*flight]Report{}
		select {
		case q.added <- struct{}{}:
		default:
		}
	}
	r := q.unsent[f]
	r.Delivery = f.Delivery
	change(&r)
	q.unsent[f] = r
}

func (q *reportQueue) progress(f *flight, text string) {
	q.update(f, func(r *Report) { r.Progress = &text })
}

func (q *reportQueue) fail(f *flight, err error) {
	q.update(f, func(r *Report) { r.Err, r.Progress = err, nil })
}

// retry queues the parts of a report that no newer one has replaced.
func (q *reportQueue) retry(f *flight, old Report) {
	q.update(f, func(r *Report) {
		if r.Err != nil {
			return
		}
		r.Err = old.Err
		if r.Progress == nil {
			r.Progress = old.Progress
		}
	})
}

func (q *reportQueue) waiting() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.unsent != nil
}

// take empties the queue, and returns the reports that still apply.
func (q *reportQueue) take() map[*flight]Report {
	q.mu.Lock()
	defer q.mu.Unlock()
	reports := q.unsent
	q.unsent = nil
	maps.DeleteFunc(reports, func(f *flight, r Report) bool { return f.finished || f.lost && r.Progress != nil })
	return reports
}

func (s *session) report(ctx context.Context, reports map[*flight]Report) error {
	if len(reports) == 0 {
		return nil
	}
	return s.jobs.Report(ctx, slices.Collect(maps.Values(reports))...)
}

// reported handles the result of an opReport.
func (s *session) reported(o op, now time.Time) {
	q := &s.reports
	q.notBefore = now.Add(reportInterval)
	switch {
	case o.err == nil:
	case Classify(o.err) != Hopeless:
		q.notBefore = now.Add(maxPause)
		for f, r := range o.reports {
			if !f.lost {
				q.retry(f, r)
			}
		}
	case !q.warned:
		q.warned = true
		s.Logger.Warn("broker rejected the status of a job", "err", o.err)
	}
}
