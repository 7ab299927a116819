package replication

import "github.com/millrace-io/millrace/resp/wire"

// The router loads the on-disk data of a client's request before it is submitted (Request.Load). The functions below do the same for the
// requests that a partition submits itself: maintenance, and the retries of blocked requests.

// maxPreloads limits the disk reads before a request is logged. The request itself loads what is still missing.
const maxPreloads = 64

// missing returns a function that loads the next on-disk data that a request needs, or nil. The caller must not hold the lock.
func (s *state) missing(r *Request) (load func() error) {
	m, ok := s.machine.(Preloading)
	if !ok {
		return nil
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return m.Missing(r, s.now())
}

// preload blocks until the data that a request needs is in memory. The caller must not hold the lock.
func (s *state) preload(r *Request) error {
	for range maxPreloads {
		load := s.missing(r)
		if load == nil {
			break
		}
		if err := load(); err != nil {
			return err
		}
	}
	return nil
}

func (w hostOfWaits) logWoken(reqs []*Request) {
	loaded := reqs[:0]
	for _, r := range reqs {
		if w.state.missing(r) == nil {
			loaded = append(loaded, r)
			continue
		}
		w.queue.loading.Add(1)
		go w.loadWoken(r)
	}
	w.queue.addWoken(loaded)
}

func (w hostOfWaits) loadWoken(r *Request) {
	defer w.queue.loading.Add(-1)
	if err := w.state.preload(r); err != nil {
		w.waits.refuse(r, NotRun, wire.AppendError(nil, err.Error()))
	} else if !w.queue.addLoaded(r) {
		w.waits.returnWoken(r)
	}
	w.Flush()
}

// addLoaded is like addWoken. It returns false if the queue was closed during the load.
func (q *queue) addLoaded(woken *Request) bool {
	defer q.poke()
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.closed {
		q.woken = append(q.woken, woken)
	}
	return !q.closed
}

// ReadLock is the read lock of a partition's state, for callers that must not wait.
type ReadLock interface {
	TryRLock() bool
	RUnlock()
}

// ReadLockOf returns the lock under which a partition's state machine may be read.
func ReadLockOf(p *Partition) ReadLock { return &p.state.mu }
