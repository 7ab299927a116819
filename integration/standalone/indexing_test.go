package standalone

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestIndexOfAColdStreamLeavesMemoryForWrites(t *testing.T) {
	suite.Heavy(t, suite.Gate, "adds 1.2 million entries to a process")
	t.Parallel()
	const keys, batch = 1_200_000, 2000
	p := node.NewServer(t, t.TempDir(), "--fsync", "no", "--stream-memory", "4mb")
	defer p.MustStop()
	c, ctx := p.Client(), t.Context()
	for first := 0; first < keys; first += batch {
		pipe := c.Pipeline()
		for i := range batch {
			pipe.Do(ctx, "XADD", "feed", "*", "k", first+i)
		}
		_, err := pipe.Exec(ctx)
		must.OK(t, err)
	}
	must.OK(t, c.Do(ctx, "CONFIG", "SET", "maxmemory", "80mb").Err()) // the process needs 55 MB, and the index as much again
	must.OK(t, c.Do(ctx, "XQ.ALTER", "feed", "COMPACTBY", "k").Err())

	latest := func() error { return c.Do(ctx, "XQ.LATEST", "feed", keys-1).Err() }
	health := func() string { return fmt.Sprint(c.Do(ctx, "MILLRACE", "OVERVIEW").Val()) }
	waittest.Until(t, "indexing waits or ends", func() bool { return strings.Contains(health(), "indexing-waits") || latest() == nil })
	must.OK(t, c.Do(ctx, "SET", "other", "value").Err())
	must.OK(t, c.Do(ctx, "XADD", "feed", "*", "k", "new").Err())
	if report := health(); !strings.Contains(report, "indexing-waits") || strings.Contains(strings.ToLower(report), "trim ") {
		t.Errorf("health must report the wait, and not advise trimming: %s", report)
	}

	must.OK(t, c.Do(ctx, "CONFIG", "SET", "maxmemory", "512mb").Err())
	waittest.Until(t, "indexing ends", func() bool { return latest() == nil })
	waittest.Until(t, "the warning ends", func() bool { return !strings.Contains(health(), "indexing-waits") })
}

func TestRecentEntriesMakeRoomForAnIndex(t *testing.T) {
	suite.Heavy(t, suite.Gate, "adds 500,000 entries to a process")
	suite.Heavy(t, suite.NoRace, "the race detector dominates memory use")
	t.Parallel()
	const entries, batch = 500_000, 2000
	p := node.NewServer(t, t.TempDir(), "--fsync", "no", "--maxmemory", "96mb")
	defer p.MustStop()
	c, ctx := p.Client(), t.Context()
	for range entries / batch {
		pipe := c.Pipeline()
		for i := range batch {
			pipe.Do(ctx, "XADD", "feed", "*", "k", i%100, "v", strings.Repeat("v", 100))
		}
		_, err := pipe.Exec(ctx)
		must.OK(t, err)
	}
	must.OK(t, c.Do(ctx, "XQ.ALTER", "feed", "COMPACTBY", "k").Err())
	waittest.Until(t, "indexing ends", func() bool { return c.Do(ctx, "XQ.LATEST", "feed", 1).Err() == nil })
}
