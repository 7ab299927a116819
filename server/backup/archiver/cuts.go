package archiver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/replication"
)

const (
	// Taking a consistent cut pauses all partitions, so after a slow cut the next one is delayed by cutRest times its duration, up to
	// maxCutRest.
	cutRest    = 4
	maxCutRest = 10 * time.Second
	// maxPatience is how long busy partitions may take to report their positions.
	maxPatience = 8 * time.Second
	// noPointAfter is how long attempts to take a consistent cut may fail before an error is reported.
	noPointAfter = 5 * time.Second
)

var (
	errNoRecoveryPoint = errors.New("no recovery point")
	errLate            = errors.New("timed out waiting for partitions to reach a consistent cut")
	errSlotsMove       = errors.New("a slot migration is in progress")
)

// cuts schedules consistent cuts, and adapts their timeouts to how busy the partitions are. Only Run's goroutine accesses it.
type cuts struct {
	limit    time.Duration // the timeout of the next cut; 0 means the default
	patience time.Duration // the timeout for collecting positions; 0 means the default
	next     time.Time     // the earliest time of the next cut, unless it is urgent
	failed   error         // why the last cut gave no recovery point
	since    time.Time     // when the failures began
}

// cut takes a consistent cut across the partitions, and returns their positions at it. It returns nil if no cut is due, or the cut
// fails.
func (j *job) cut(ctx context.Context, urgent bool) *sample {
	c, began := &j.cuts, time.Now()
	if began.Before(c.next) && !urgent {
		return nil
	}
	if j.o.Cluster.WouldMissCut() {
		c.note(errLate)
		return nil
	}
	s, err := j.collect(ctx, replication.NewCutName(c.limit), c.limit+askWithin)
	took := time.Since(began)
	if err != nil {
		c.limit = replication.LongerCut(c.limit)
		c.note(err)
		return nil
	}
	c.limit = replication.ShorterCut(c.limit, took)
	if took > replication.CutWithin {
		c.next = time.Now().Add(min(cutRest*took, j.scaled(maxCutRest, 4)))
	}
	if s.whole {
		c.note(nil)
	} else {
		c.note(errSlotsMove)
	}
	return s
}

func (c *cuts) adaptPatience(took time.Duration) { c.patience = min(2*took, maxPatience) }

// note records why the last consistent cut yielded no recovery point. err is nil after a success.
func (c *cuts) note(err error) {
	c.failed, c.since = err, cmp.Or(c.since, time.Now())
	if err == nil {
		c.since = time.Time{}
	}
}

// trouble returns why there has been no recovery point for a while, or nil.
func (c *cuts) trouble() error {
	if c.failed == nil || time.Since(c.since) < noPointAfter {
		return nil
	}
	return fmt.Errorf("%w: %w", errNoRecoveryPoint, c.failed)
}
