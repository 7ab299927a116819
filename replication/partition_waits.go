package replication

import "github.com/millrace-io/millrace/internal/state/blocking"

// hostOfWaits adapts a Partition to waitsHost.
type hostOfWaits struct{ *Partition }

func (w hostOfWaits) now() int64 { return w.state.clock.Now() }

// mayPoll implements waitsHost. The state is stale until the partition is ready, and the node may have paused changes.
func (w hostOfWaits) mayPoll() bool { return w.ready.Load() && (w.Held == nil || !w.Held()) }

func (w hostOfWaits) has(k blocking.Key) blocking.Wake { return w.state.has(k) }

func (w hostOfWaits) RLock()   { w.state.mu.RLock() }
func (w hostOfWaits) RUnlock() { w.state.mu.RUnlock() }

func (w hostOfWaits) pollLocked(r *Request, out []byte) ([]byte, *blocking.Wait, ReadOutcome) {
	now := w.state.now()
	if w.state.misrouted(r) || r.logged() && !w.state.quiet(r, now) {
		return out, nil, ReadExpired
	}
	// The read may record data that maintenance must log, such as a consumer's last-seen time, and nothing else may schedule
	// maintenance for a long time.
	defer w.maintenance.reschedule()
	return w.state.machine.Read(r, now, w.Follows(), out)
}

func (w hostOfWaits) pollLong(r *Request) []byte {
	view := w.state.viewFor(r)
	if view == nil {
		return nil
	}
	return view.Read(r, w.state.clock.Now(), nil)
}

func (w hostOfWaits) returned(r *Request) { w.Returned(r) }

func (w hostOfWaits) flush() { w.Flush() }
