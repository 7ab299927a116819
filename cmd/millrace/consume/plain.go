package consume

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/errcode"
)

// pendingPage is the COUNT for XPENDING.
const pendingPage = 100

// plainGroup is the protocol for a group without ACKWAIT. An entry is due once it has been idle for
// ClaimAfter, so setting its idle time schedules a retry.
type plainGroup struct {
	*worker
	nextScan atomic.Int64 // Unix ms at which to look for due entries
	from     string       // where the current scan continues
}

func (g *plainGroup) read(ctx context.Context, n int) ([]client.Entry, error) {
	for time.Now().UnixMilli() >= g.nextScan.Load() && ctx.Err() == nil {
		claimed, err := g.claim(ctx, n)
		if errcode.Is(err, errcode.NoPerm) && g.Prints {
			g.notify("Warning: without +xpending +xclaim, no pending entries are claimed.")
			g.nextScan.Store(math.MaxInt64)
		} else if err != nil || len(claimed) > 0 {
			return claimed, err
		}
	}
	return g.readGroup(ctx, n)
}

// claim continues the scan for due entries.
func (g *plainGroup) claim(ctx context.Context, n int) ([]client.Entry, error) {
	idle := g.ClaimAfter.Milliseconds()
	page, err := g.reads.Pending(ctx, g.Stream, g.Group, "IDLE", idle, cmp.Or(g.from, "-"), "+", pendingPage)
	if len(page) == 0 {
		g.from = ""
		g.nextScan.Store(time.Now().Add(block).UnixMilli())
	}
	args, deliveries := []any{"XCLAIM", g.Stream, g.Group, g.Consumer, idle}, map[string]int64{}
	for i := 0; i < len(page) && len(deliveries) < n; i++ {
		g.from = "(" + page[i].ID
		if g.isWaiting(page[i]) {
			args = append(args, page[i].ID)
			deliveries[page[i].ID] = page[i].Deliveries
		}
	}
	if err != nil || len(deliveries) == 0 {
		return nil, err
	}
	reply, err := g.reads.Raw(ctx, args...)
	if err != nil {
		return nil, err
	}
	claimed := client.Entries(reply)
	for i := range claimed {
		claimed[i].Attempt += int(deliveries[claimed[i].ID.String()])
	}
	return claimed, nil
}

// owns reports whether no other consumer has claimed an entry, because XCLAIM would take it back.
func (g *plainGroup) owns(ctx context.Context, s *client.Session, id string) (bool, error) {
	found, err := s.Pending(ctx, g.Stream, g.Group, id, id, 1, g.Consumer)
	return len(found) > 0, err
}

func (g *plainGroup) touch(ctx context.Context, ids []string) (lost []string, _ error) {
	var owned []any
	for _, id := range ids {
		switch owns, err := g.owns(ctx, g.heartbeats, id); {
		case err != nil:
			return nil, err
		case owns:
			owned = append(owned, id)
		default:
			lost = append(lost, id)
		}
	}
	if len(owned) == 0 {
		return lost, nil
	}
	args := slices.Concat([]any{"XCLAIM", g.Stream, g.Group, g.Consumer, 0}, owned, []any{"JUSTID"})
	return lost, g.heartbeats.Do(ctx, args...).Err()
}

func (g *plainGroup) giveBack(ctx context.Context, e *client.Entry, f *Failure) error {
	if owns, err := g.owns(ctx, g.results, e.ID.String()); err != nil || !owns {
		return err
	}
	idle, deliveries := g.ClaimAfter, e.Attempt
	switch {
	case f == nil:
		deliveries = max(deliveries-1, 0)
		defer g.nextScan.Store(0)
	case f.returnFor > 0:
		deliveries = max(deliveries-1, 0)
		idle = max(idle-f.returnFor, 0)
	case f.Fatal:
		idle, deliveries = 0, client.ParkedDeliveries
	default:
		backoff := time.Second << min(max(e.Attempt-1, 0), 6)
		idle = max(idle-backoff, 0)
	}
	return g.results.Do(ctx, "XCLAIM", g.Stream, g.Group, g.Consumer, 0, e.ID, "IDLE", idle.Milliseconds(), "RETRYCOUNT", deliveries, "JUSTID").Err()
}
