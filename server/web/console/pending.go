package console

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/display"
)

// pending is an entry that has been delivered but not acknowledged.
type pending struct {
	entry
	Consumer display.Text
	Idle     time.Duration // time since delivery; negative if the entry was released
	Count    int64         // delivery count
	Job      job           // set by readJobs
}

// Released reports whether no consumer owns the entry.
func (p pending) Released() bool { return p.Idle < 0 }

// Fatal reports whether the entry was released as a permanent failure.
func (p pending) Fatal() bool { return p.Released() && p.Count == math.MaxInt64 }

// Waits formats the time since the entry was delivered.
func (p pending) Waits() string { return display.Short(p.Idle.Seconds()) }

// Given formats the delivery count. XNACK FATAL sets the count to its maximum.
func (p pending) Given() string {
	if p.Count > 1<<60 {
		return "fatal"
	}
	return display.Number(p.Count)
}

// pending runs XPENDING for a group.
func (r *request) pending(p subject, args redis.XPendingExtArgs) ([]pending, error) {
	args.Stream, args.Group = string(p.Stream), string(p.Group)
	all, err := r.conn.Redis.Client.XPendingExt(r.Context(), &args).Result()
	if err != nil {
		return nil, err
	}
	found := make([]pending, len(all))
	for i, e := range all {
		found[i] = pending{entry: entry{ID: e.ID}, Consumer: display.Text(e.Consumer), Idle: e.Idle, Count: e.RetryCount}
	}
	return found, nil
}

const (
	// pendingPage is the number of entries requested per XPENDING.
	pendingPage = 1000
	// maxShownPending is the maximum number of pending entries on the page.
	maxShownPending = 20
	// maxOrdered is the maximum number of pending entries scanned to find the highest delivery counts.
	maxOrdered = 20_000
)

// eachPending calls do with pages of pending entries in ID order, starting after the given ID, until do returns false. It can filter
// by consumer and by minimum idle time.
func (r *request) eachPending(p subject, after string, consumer display.Text, idle time.Duration, do func([]pending) (bool, error)) error {
	for more := true; more; {
		from := "-"
		if after != "" {
			from = "(" + after
		}
		page, err := r.pending(p, redis.XPendingExtArgs{Idle: idle, Start: from, End: "+", Count: pendingPage, Consumer: string(consumer)})
		if err != nil || len(page) == 0 {
			return err
		}
		after = page[len(page)-1].ID
		if more, err = do(page); err != nil {
			return err
		}
		more = more && len(page) == pendingPage && r.Context().Err() == nil
	}
	return nil
}

// pendingShown returns the pending entries for a page, with their fields: either the oldest, or those with the highest delivery
// counts.
func (r *request) pendingShown(p subject, after string, consumer display.Text, byCount bool) ([]pending, error) {
	if !byCount {
		args := redis.XPendingExtArgs{Start: "-", End: "+", Count: maxShownPending, Consumer: string(consumer)}
		if after != "" {
			args.Start = "(" + after
		}
		shown, err := r.pending(p, args)
		if err != nil {
			return nil, err
		}
		return shown, r.readPending(p, shown)
	}
	var top []pending
	scanned := 0
	err := r.eachPending(p, "", consumer, 0, func(page []pending) (bool, error) {
		scanned += len(page)
		top = append(top, page...)
		slices.SortStableFunc(top, func(a, b pending) int { return cmp.Compare(b.Count, a.Count) })
		top = top[:min(len(top), maxShownPending)]
		return scanned < maxOrdered, nil
	})
	if err != nil {
		return nil, err
	}
	return top, r.readPending(p, top)
}

// readPending loads the fields of pending entries in one pipeline. Entries that are no longer in the stream get no fields.
func (r *request) readPending(p subject, all []pending) error {
	replies, err := r.pipeline(len(all), func(i int) []any { return []any{"XRANGE", p.Stream, all[i].ID, all[i].ID} })
	if err != nil {
		return err
	}
	for i := range all {
		found, err := entriesOf(replies[i])
		if err != nil {
			return err
		}
		if len(found) > 0 {
			all[i].Fields = found[0].Fields
		}
	}
	return nil
}
