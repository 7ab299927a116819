package replication

import (
	"math"
	"time"

	"github.com/millrace-io/millrace/resp/wire"
)

// allPipelines is the Request.Pipeline of a barrier.
const allPipelines = math.MaxUint64

// Barrier returns an empty transaction that runs after all earlier requests, including those that are still loading.
func Barrier(kind Kind, to Replier) *Request {
	return &Request{Kind: kind, SlotsVersion: AnySlots, Pipeline: allPipelines, Exec: []*Request{}, To: to}
}

// maxLoadDelay is how long loaded requests wait for the loads of later ones, in order to share a sync.
const maxLoadDelay = 10 * time.Millisecond

// putLoading is like put, for requests of which some must first load data from disk (Request.Load), or may have to wait for such a
// request (Request.Pipeline). Each pipeline is loaded and queued by its own goroutine.
func (q *queue) putLoading(reqs []*Request) {
	var ready, unordered, first, last []*Request
	q.mu.Lock()
	for _, r := range reqs {
		later, loads := q.pipelines[r.Pipeline]
		switch {
		case r.Pipeline == allPipelines:
			last = append(last, r)
		case loads:
			q.pipelines[r.Pipeline] = append(later, r)
		case r.Load == nil:
			ready = append(ready, r)
		case r.Pipeline == 0:
			unordered = append(unordered, r)
			q.loading.Add(1)
		default:
			first = append(first, r)
			q.beginLoadLocked(r)
		}
	}
	q.mu.Unlock()
	q.putLoaded(ready) // queued first, because they may include earlier requests of the same connections
	if unordered != nil {
		go q.loadTogether(unordered)
	}
	for _, r := range first {
		go q.load(r)
	}
	for _, r := range last {
		q.addLast(r)
	}
}

func (q *queue) beginLoadLocked(r *Request) {
	q.loading.Add(1)
	if q.pipelines == nil {
		q.pipelines = map[uint64][]*Request{}
	}
	q.pipelines[r.Pipeline] = []*Request{r}
}

// load loads and queues a request, and the later ones of its pipeline.
func (q *queue) load(first *Request) {
	defer q.loading.Add(-1)
	pipeline := first.Pipeline
	for reqs := q.take(pipeline); reqs != nil; reqs = q.take(pipeline) {
		q.loadAll(reqs)
	}
}

// loadTogether loads requests concurrently, such as those for the shards of a topic, and queues them at once.
func (q *queue) loadTogether(reqs []*Request) {
	defer q.loading.Add(-int64(len(reqs)))
	done := make(chan *Request, len(reqs)) // nil for a failed load
	for _, r := range reqs {
		go func() {
			if !q.loadOne(r) {
				r = nil
			}
			done <- r
		}()
	}
	var loaded []*Request
	var overdue <-chan time.Time
	for left := len(reqs); left > 0; {
		select {
		case r := <-done:
			left--
			if r != nil {
				loaded = append(loaded, r)
			}
			if overdue == nil {
				overdue = time.After(maxLoadDelay)
			}
		case <-overdue:
			q.add(loaded)
			loaded, overdue = nil, nil
		}
	}
	q.add(loaded)
}

// take removes and returns the waiting requests of a pipeline. If there are none, later ones are queued directly again.
func (q *queue) take(pipeline uint64) []*Request {
	q.mu.Lock()
	defer q.mu.Unlock()
	reqs := q.pipelines[pipeline]
	if reqs == nil {
		delete(q.pipelines, pipeline)
	} else {
		q.pipelines[pipeline] = nil
	}
	return reqs
}

func (q *queue) loadAll(reqs []*Request) {
	loaded, since := reqs[:0], time.Now()
	for i, r := range reqs {
		if q.loadOne(r) {
			loaded = append(loaded, r)
		}
		if i == len(reqs)-1 || time.Since(since) > maxLoadDelay {
			q.putLoaded(loaded)
			q.poke()
			loaded, since = loaded[:0], time.Now()
		}
	}
}

// loadOne reports whether a request can run. Otherwise it answers the request.
func (q *queue) loadOne(r *Request) bool {
	load := r.Load
	if load == nil {
		return true
	}
	r.Load = nil
	err := load()
	if err != nil {
		r.To.Fill(NotRun, wire.AppendError(nil, err.Error()))
		q.flush()
	}
	return err == nil
}

// addLast queues a request once no other request is loading.
func (q *queue) addLast(r *Request) {
	if q.loading.Load() > 0 {
		time.AfterFunc(time.Millisecond, func() { q.addLast(r) })
		return
	}
	q.putLoaded([]*Request{r})
	q.poke()
}
