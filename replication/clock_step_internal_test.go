package replication

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/replication/entry"
)

func TestOutdatedReadingsDoNotUndoAClockStep(t *testing.T) {
	const wrong, right = 9_000_000, 1_000_000
	p := New(&busywork{}, Options{Knows: feature.ClockStep, Logger: slog.New(slog.DiscardHandler)})
	enter := func(ms int64, steps uint64) int64 {
		p.state.enterLocked(&raft.Log{Term: 1}, &entry.Reader{Level: feature.ClockStep, Time: ms, Steps: steps}, 0)
		return p.state.time
	}
	step := func(s ClockStep) string { return string((&application{p: p}).stepClock(s.Request())) }
	enter(wrong, 0)
	if reply := step(ClockStep{From: wrong, By: right - wrong}); reply != "" {
		t.Fatal(reply)
	}
	for name, s := range map[string]ClockStep{
		"concurrent": {From: right, By: -2000},
		"delayed":    {From: right - ClockStepWithin - 1, Steps: 1, By: -2000},
	} {
		if reply := step(s); !strings.HasPrefix(reply, "-TRYAGAIN") {
			t.Errorf("a %s step: %q", name, reply)
		}
	}
	if got := enter(wrong+1, 0); got != right {
		t.Errorf("an entry that was in flight set the time to %d", got)
	}
	if got := enter(right+5, 1); got != right+5 || p.state.tenure.since != right {
		t.Errorf("the next entry has time %d, in a tenure since %d", got, p.state.tenure.since)
	}
}

func TestClockAdoptsOnlyReadingsWithItsSteps(t *testing.T) {
	inClock(t, func(t *testing.T, _ *set, c *Clock) {
		old := c.reading()
		c.align(clockSteps{1, -5000}, 0)
		c.Adopt(int64(old.pack()), time.Now())
		if got := c.Now() - old.ms; got != -5000 {
			t.Errorf("after an outdated reading it has moved by %d ms", got)
		}
		c.Adopt(int64(clockReading{old.ms + 7, 1}.pack()), time.Now())
		if got := c.Now() - old.ms; got != 7 {
			t.Errorf("after a current reading it has moved by %d ms", got)
		}
	})
}

// A leader that is ahead runs slow, which an idle follower does not notice.
func TestClockStepRemovesTheDriftOfAnIdleFollower(t *testing.T) {
	inClock(t, func(t *testing.T, wall *set, c *Clock) {
		c.Follow(c.Now() + 10*time.Hour.Milliseconds())
		c.align(clockSteps{1, -9 * time.Hour.Milliseconds()}, wall.now().UnixMilli())
		if ahead := c.Now() - wall.now().UnixMilli(); ahead != 0 {
			t.Errorf("%d ms ahead", ahead)
		}
	})
}
