package consume

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/streams"
)

var errLost = errors.New("it was canceled, or this worker no longer owns it")

// rules holds the group's settings that concern a worker.
type rules struct {
	ackWait     time.Duration // 0 for a plain group
	sequential  bool          // all jobs are in one order
	maxAttempts int           // 0 for no limit
	hasHistory  bool
}

func (w *worker) loadRules(ctx context.Context) error {
	group, err := w.heartbeats.XQ(ctx).Group(w.Stream, w.Group)
	// Printing is quick, and fails no job, so it is safe without the settings.
	if err != nil && !errcode.IsUnknown(err) && (!w.Prints || !errcode.Is(err, errcode.NoPerm)) {
		return err
	}
	r := new(rules)
	values := map[string]string{}
	for _, option := range queueopts.Split(group.Settings) {
		values[option[0]] = option[min(1, len(option)-1)]
	}
	r.ackWait = time.Duration(queueopts.Number(group.Settings, "ACKWAIT", 0)) * time.Millisecond
	r.maxAttempts, _ = strconv.Atoi(values["DEADLETTER"])
	r.sequential = values["EXCLUSIVE"] != "" && values["ORDERBY"] == ""
	r.hasHistory = values["HISTORY"] != ""
	w.rules.Store(r)
	return nil
}

func (w *worker) protocol() protocol {
	if w.rules.Load().ackWait > 0 {
		return queue{w}
	}
	return w.plain
}

// sendHeartbeats renews the leases, and follows changes of the group's settings.
func (w *worker) sendHeartbeats(ctx context.Context) {
	var warn sync.Once
	for syncx.Sleep(ctx, min(cmp.Or(w.rules.Load().ackWait, w.ClaimAfter)/4, 2*time.Second)) {
		_ = w.loadRules(ctx) // the next read reports a deleted group
		queue{w}.touchInTransit(ctx)
		jobs := w.heldJobs()
		if len(jobs) == 0 {
			continue
		}
		ids := make([]string, len(jobs))
		for i, j := range jobs {
			ids[i] = j.ID.String()
		}
		lost, err := w.protocol().touch(ctx, ids)
		if err != nil && ctx.Err() == nil {
			warn.Do(func() { w.notify("Warning: a heartbeat failed, so long jobs can run twice: %v", err) })
		}
		for i, j := range jobs {
			if err == nil && slices.Contains(lost, ids[i]) {
				j.cancel(errLost)
			}
		}
	}
}

func (w *worker) hold(entries []client.Entry, cancel context.CancelCauseFunc) (jobs []*job) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range entries {
		if earlier := w.held[e.ID]; earlier != nil {
			earlier.cancel(errLost)
		}
		w.held[e.ID] = &job{Attempt{Entry: e}, cancel}
		jobs = append(jobs, w.held[e.ID])
	}
	return jobs
}

func (w *worker) forget(jobs []*job) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, j := range jobs {
		w.lastBusy = time.Now()
		if w.held[j.ID] == j {
			delete(w.held, j.ID)
		}
	}
}

func (w *worker) holds(j *job) bool { return slices.Contains(w.heldJobs(), j) }

func (w *worker) heldJobs() []*job {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Values(w.held))
}

// isWaiting reports whether a pending entry is neither parked nor being handled by this worker.
func (w *worker) isWaiting(p client.Pending) bool {
	id, _ := streams.ParseID([]byte(p.ID), 0)
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.held[id] == nil && p.Deliveries < client.ParkedDeliveries
}

func (w *worker) isIdle() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.Idle > 0 && len(w.held) == 0 && time.Since(w.lastBusy) >= w.Idle
}

// recoverLostReply releases all jobs that have not started, so that they are delivered again in order.
// It returns entries if the user may not do that.
func (w *worker) recoverLostReply(ctx context.Context, entries []client.Entry) ([]client.Entry, error) {
	err := w.giveBackUnheld(ctx, nil)
	if errcode.Is(err, errcode.NoPerm) {
		return entries, nil
	}
	return nil, err
}

// giveBackUnheld returns the jobs that the consumer owns, but has not received.
func (w *worker) giveBackUnheld(ctx context.Context, f *Failure) error {
	for from := "-"; ; {
		page, err := w.reads.Pending(ctx, w.Stream, w.Group, from, "+", pendingPage, w.Consumer)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, p := range page {
			from = "(" + p.ID
			if !w.isWaiting(p) {
				continue
			}
			id, _ := streams.ParseID([]byte(p.ID), 0)
			if err := w.protocol().giveBack(ctx, &client.Entry{ID: id, Attempt: int(p.Deliveries)}, f); err != nil {
				return err
			}
		}
	}
}
