package replication

import (
	"math"
	"sync"
	"time"

	"github.com/millrace-io/millrace/resp/wire"
)

// allPipelines is the Request.Pipeline of a barrier.
const allPipelines = math.MaxUint64

// Barrier returns an empty transaction that runs after all earlier requests, including those that are still loading.
func Barrier(kind Kind, to Replier) *Request {
	return &Request{Kind: kind, SlotsVersion: AnySlots, Pipeline: allPipelines, FollowsLoads: true, Exec: []*Request{}, To: to}
}

// isBarrier also recognizes a barrier that another node has forwarded, whose Pipeline differs.
func (r *Request) isBarrier() bool {
	return r.SlotsVersion == AnySlots && r.Exec != nil && len(r.Exec) == 0
}

// maxLoadDelay is how long loaded requests wait for the loads of later ones, in order to share a sync.
const maxLoadDelay = 10 * time.Millisecond

// putLoading is like put, for requests of which some must first load data from disk (Request.Load), or may have to wait for such a
// request (Request.FollowsLoads). Each pipeline is loaded and queued by its own goroutine.
func (q *queue) putLoading(reqs []*Request) {
	var ready, unordered, first, last []*Request
	q.mu.Lock()
	for _, r := range reqs {
		later, loads := q.pipelines[r.Pipeline]
		switch {
		case r.Pipeline == allPipelines:
			last = append(last, r)
		case loads && r.FollowsLoads:
			q.pipelines[r.Pipeline] = append(later, r)
		case r.Load == nil:
			ready = append(ready, r)
		case !r.FollowsLoads:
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
	pipeline, b := first.Pipeline, &loadBatch{q: q}
	for reqs := q.take(pipeline); reqs != nil; reqs = q.take(pipeline) {
		for _, r := range reqs {
			b.load(r)
		}
		b.flush()
	}
}

// loadTogether loads requests concurrently, such as those for the shards of a topic, and queues them at once.
func (q *queue) loadTogether(reqs []*Request) {
	defer q.loading.Add(-int64(len(reqs)))
	b := &loadBatch{q: q}
	var loads sync.WaitGroup
	for _, r := range reqs {
		loads.Go(func() { b.load(r) })
	}
	loads.Wait()
	b.flush()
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

// loadBatch holds loaded requests until flush, or for at most maxLoadDelay.
type loadBatch struct {
	q       *queue
	mu      sync.Mutex // guards the fields below, and orders the flushes
	loaded  []*Request
	overdue *time.Timer
}

func (b *loadBatch) load(r *Request) {
	if !b.q.loadOne(r) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.loaded == nil {
		b.overdue = time.AfterFunc(maxLoadDelay, b.flush)
	}
	b.loaded = append(b.loaded, r)
}

func (b *loadBatch) flush() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.loaded == nil {
		return
	}
	b.overdue.Stop()
	b.q.putLoaded(b.loaded)
	b.q.poke()
	b.loaded = nil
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
