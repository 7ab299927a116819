package assembly

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// comesTo waits until clients can write on the node, or can't for a reason.
func (p *process) comesTo(t *testing.T, want overview.WriteState) {
	t.Helper()
	defer func() {
		if t.Failed() {
			t.Logf("it says %+v", p.collector.Health.Writes())
		}
	}()
	waittest.Until(t, fmt.Sprintf("%q is said", want), func() bool { return p.collector.Health.Writes().State == want })
}

// Each state is caused as an operator meets it, and a SET at that moment goes as the node says.
func TestNodeSaysWhetherClientsCanWrite(t *testing.T) {
	t.Parallel()
	t.Run("full disk", func(t *testing.T) {
		t.Parallel()
		disk := newDisk()
		p := start(t, disk, segments(2<<20))
		c := dial(t, p)
		c.Must(t, "SET k v")
		p.comesTo(t, overview.WritesReady)
		disk.SetLimit(disk.Used())
		for {
			if _, refused := c.Do(t, "SET k "+strings.Repeat("x", 100<<10)).(resptest.Error); refused {
				break
			}
		}
		p.comesTo(t, overview.WritesNoDisk)
		disk.SetLimit(0)
		p.comesTo(t, overview.WritesReady)
		c.Must(t, "SET k v")
	})
	t.Run("frozen disk", func(t *testing.T) {
		t.Parallel()
		fz := newFreezer(1 << 30)
		p := start(t, vfs.WithFaults(newDisk(), fz.hook))
		c := dial(t, p)
		fz.in(0)
		must.OK(t, c.SendLines("SET k v"))
		p.comesTo(t, overview.WritesNoDisk)
		if why := p.collector.Health.Writes().Why; !strings.Contains(why, "has not responded") {
			t.Error(why)
		}
		fz.release()
		if _, err := c.Next(); err != nil {
			t.Fatal(err)
		}
		p.comesTo(t, overview.WritesReady)
	})
	t.Run("maxmemory", func(t *testing.T) {
		t.Parallel()
		p := start(t, newDisk())
		c := dial(t, p)
		c.Must(t, "CONFIG SET maxmemory 1mb")
		p.comesTo(t, overview.WritesNoMemory)
		if reply := fmt.Sprint(c.Do(t, "SET k v")); !strings.HasPrefix(reply, "OOM") {
			t.Error(reply)
		}
		c.Must(t, "CONFIG SET maxmemory 0")
		p.comesTo(t, overview.WritesReady)
	})
	t.Run("pause and stop", func(t *testing.T) {
		t.Parallel()
		p := start(t, newDisk())
		c := dial(t, p)
		c.Must(t, "CLIENT PAUSE 600000 WRITE")
		p.comesTo(t, overview.WritesPaused)
		c.Must(t, "CLIENT UNPAUSE")
		p.comesTo(t, overview.WritesReady)
		p.stop(t)
		p.comesTo(t, overview.WritesStop)
	})
}

func TestClusterSaysWhetherClientsCanWrite(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for 10 s or more")
	t.Parallel()
	nodes, disks := threeNodes(t, segments(1<<20), func(c *config.Config) { c.Partitions = 1 })
	c := dial(t, nodes[0])
	c.Must(t, "SET k v")
	for _, p := range nodes {
		p.comesTo(t, overview.WritesReady)
	}

	// Two disks of three are full: the third node has room, and can't commit either.
	for _, disk := range disks[1:] {
		disk.SetLimit(disk.Used())
	}
	waittest.Until(t, "a change is refused", func() bool {
		reply, _ := c.Do(t, "SET k "+strings.Repeat("x", 100<<10)).(resptest.Error)
		return strings.HasPrefix(string(reply), "MISCONF")
	})
	nodes[0].comesTo(t, overview.WritesFewDisks)
	nodes[1].comesTo(t, overview.WritesNoDisk)
	for _, disk := range disks[1:] {
		disk.SetLimit(0)
	}
	for _, p := range nodes {
		p.comesTo(t, overview.WritesReady)
	}

	nodes[2].stop(t)
	nodes[0].comesTo(t, overview.WritesReady)
	nodes[1].stop(t)
	nodes[0].comesTo(t, overview.WritesNoLeader)
	nodes[0].stop(t)
	alone, err := openFS(disks[0], servertest.Config(segments(1<<20), clustered(nil), func(c *config.Config) { c.Partitions = 1 }), discard)
	must.OK(t, err)
	run(t, func() (*Node, error) { return alone, nil })
	waittest.Until(t, "it waits for the others", func() bool {
		return strings.Contains(alone.collector.Health.Writes().Why, "reach only 1 of the 3 nodes")
	})
}

// A node that does not answer its clients says so, though its process lives. A pause is no silence.
func TestSilenceIsNoticed(t *testing.T) {
	p := start(t, newDisk())
	if err := p.pulse.ping(t.Context()); err != nil {
		t.Error(err)
	}
	p.pulse.mu.Lock()
	p.pulse.began = time.Now().Add(-time.Hour) // it has no answer since then
	p.pulse.mu.Unlock()
	p.comesTo(t, overview.WritesHang)
	dial(t, p).Must(t, "CLIENT PAUSE 600000 ALL")
	if err := p.answers(t.Context(), time.Second); err != nil {
		t.Error(err)
	}
}

// The log has one line when clients can't write any more, and one when they can.
func TestLogSaysWhenClientsCannotWrite(t *testing.T) {
	t.Parallel()
	log := &servertest.Log{}
	disk := newDisk()
	p := run(t, func() (*Node, error) {
		return openFS(disk, servertest.Config(), slog.New(slog.NewTextHandler(log, nil)))
	}).awaitReady(t)
	c := dial(t, p)
	c.Must(t, "CLIENT PAUSE 600000 WRITE")
	waittest.Until(t, "the log says it", func() bool {
		return log.Has(`level=WARN msg="writes are unavailable on this node" code=node-writes-unavailable why="CLIENT PAUSE is in effect`)
	})
	since := func() time.Time { return p.collector.Report().Nodes[0].RefusedSince }
	if at := since(); at.IsZero() || !at.Equal(since()) {
		t.Errorf("clients can't write since %v, then since %v", at, since())
	}
	c.Must(t, "CLIENT UNPAUSE")
	waittest.Until(t, "the log says that it is over", func() bool { return log.Has(`msg="node is accepting writes again" after=`) })
	waittest.Until(t, "the overview says so, too", func() bool { return since().IsZero() })
	if n := strings.Count(log.String(), "writes are unavailable on this node") + strings.Count(log.String(), "node is accepting writes"); n != 2 {
		t.Errorf("%d lines: %s", n, log)
	}
}
