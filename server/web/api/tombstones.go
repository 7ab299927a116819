package api

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/millrace-io/millrace/server/xq"
	corestreams "github.com/millrace-io/millrace/streams"
)

// trustedWait is how long a Follow call can wait for a change, and still assume that it was woken at
// once. After a longer wait, the node may have been frozen or cut off.
const trustedWait = 10 * time.Second

// followedTombstones decides when a Follow call checks for missed deletions. A call that keeps up
// needs no further command for each entry.
type followedTombstones struct {
	watch     *xq.TombstoneWatch
	lastRead  time.Time // moved forward by the trusted wait since
	unchecked string    // the position for which a check has failed, if any
}

func (s *streams) watchTombstones(ctx context.Context, stream string, resumes bool) *followedTombstones {
	if resumes {
		return &followedTombstones{watch: xq.WatchResumed(stream), lastRead: time.Now()}
	}
	return &followedTombstones{watch: s.xq(ctx).WatchNew(stream), lastRead: time.Now()}
}

func (t *followedTombstones) waited(d time.Duration) {
	t.lastRead = t.lastRead.Add(min(d, trustedWait))
}

// missedAfter returns the position after which a deletion may be missing, or "". page was read after position.
func (t *followedTombstones) missedAfter(c xq.Client, position string, page followPage, lags bool) (after string) {
	stalled := time.Since(t.lastRead) > xq.SafePause
	t.lastRead = time.Now()
	if lags || stalled || t.unchecked != "" {
		position, t.unchecked = cmp.Or(t.unchecked, position), ""
		missed, err := t.watch.Missed(c, parseID(position))
		if err != nil && isTemporary(err) { // otherwise the stream is gone, or the user may not ask
			t.unchecked = position
			return ""
		}
		if missed {
			after = position
		}
	}
	if !page.more {
		t.watch.CaughtUp()
	}
	return after
}

// compactedAfter returns ReadResponse.TrimmedAfter for a range that was read from a bound of XRANGE.
func (s *streams) compactedAfter(ctx context.Context, stream, from string) string {
	text, exclusive := strings.CutPrefix(from, "(")
	position := parseID(text)
	if !exclusive && !position.IsZero() {
		position, _ = position.Prev()
	}
	// After an error the stream is gone, or the user may not ask.
	if missed, _ := xq.WatchResumed(stream).Missed(s.xq(ctx), position); !missed {
		return ""
	}
	return position.String()
}

// parseID returns 0-0 for the bounds - and +.
func parseID(text string) corestreams.ID {
	n := numbersOf(text)
	return corestreams.ID{Ms: n[0], Seq: n[1]}
}
