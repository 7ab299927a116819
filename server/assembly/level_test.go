package assembly

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// live runs a version of the program on a disk while use has a client of it. It returns the error
// with which the node ended.
func live(t *testing.T, disk vfs.FS, table *commands.Table, use func(*servertest.Client)) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	n, err := openOn(ctx, Outside{FS: disk, Table: table}, servertest.Config(func(c *config.Config) { c.Partitions = 3 }), discard)
	if err != nil {
		return err
	}
	served := false
	err = n.Run(ctx, func(addr string) {
		served = true
		go func() {
			defer cancel()
			use(dial(t, &process{addr: addr}))
		}()
	})
	if err == nil && !served {
		t.Error("it has ended, and never served")
	}
	return errors.Join(err, n.Close())
}

// A directory can go to a newer version and back, until the newer version has raised its level. Then
// the older version says so at its start, and does not change the directory.
func TestDirectoryAndVersions(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	older, newer := commandstest.OlderTable("append"), commandstest.NewerTable("append", "xlen", "xtrim")
	before, after := fmt.Sprint(older.Level()), fmt.Sprint(newer.Level())
	want := func(c *servertest.Client, command string, want any) {
		t.Helper()
		if got := c.Do(t, command); got != want {
			t.Errorf("%s: %v, want %v", command, got, want)
		}
	}
	level := func(c *servertest.Client) string {
		info, _ := c.Do(t, "INFO server").(string)
		_, rest, _ := strings.Cut(info, "millrace_level:")
		line, _, _ := strings.Cut(rest, "\r\n")
		return line
	}
	steps := []struct {
		table   *commands.Table
		use     func(*servertest.Client)
		refused bool
	}{
		{table: older, use: func(c *servertest.Client) { want(c, "SET k a", "OK") }},
		{table: newer, use: func(c *servertest.Client) {
			want(c, "XLEN s", int64(0)) // new, too, but it only reads
			c.Expect(t, "XTRIM s MAXLEN 1 => is not available yet")
			want(c, "SET k b", "OK")
			want(c, "SAVE", "OK")
			if got := level(c); got != before {
				t.Errorf("level %s before anything new", got)
			}
		}},
		{table: older, use: func(c *servertest.Client) { want(c, "GET k", "b") }},
		{table: newer, use: func(c *servertest.Client) {
			want(c, "MILLRACE UPGRADE", "OK")
			want(c, "APPEND k c", int64(2))
			want(c, "APPEND k d", int64(3))
		}},
		{table: older, refused: true},
		{table: newer, use: func(c *servertest.Client) {
			want(c, "GET k", "bcd")
			want(c, "SAVE", "OK")
			want(c, "SAVE", "OK") // the second snapshot lets the log before the first one go
		}},
		{table: older, refused: true},
		{table: newer, use: func(c *servertest.Client) {
			want(c, "GET k", "bcd")
			if got := level(c); got != after {
				t.Errorf("level %s in the end", got)
			}
		}},
	}
	for i, step := range steps {
		err := live(t, disk, step.table, step.use)
		switch {
		case step.refused && (!errors.Is(err, replication.ErrNewer) || !strings.Contains(err.Error(), "level "+after+" is required, but this version supports only up to "+before)):
			t.Errorf("step %d: %v", i, err)
		case !step.refused && err != nil:
			t.Fatalf("step %d: %v", i, err)
		}
	}
}

// A new directory has the highest level from the start, as no older version has used it. An older
// directory gets the corrected rules by an upgrade, in all partitions and for good.
func TestUpgradeOfANodeOnItsOwn(t *testing.T) {
	t.Parallel()
	older, newer := commandstest.OlderTable(), control.NewTable()
	knows := strconv.Itoa(int(newer.Level()))
	level := func(want string) func(*servertest.Client) {
		return func(c *servertest.Client) {
			if info := c.Do(t, "INFO server"); !strings.Contains(fmt.Sprint(info), "millrace_level:"+want+"\r\n") {
				t.Errorf("not at level %s: %v", want, info)
			}
		}
	}
	for _, row := range []struct {
		name  string
		first *commands.Table
		next  func(*servertest.Client)
	}{
		{"new directory", newer, level(knows)},
		{"older directory", older, func(c *servertest.Client) {
			c.Must(t, "SET k a")
			level(strconv.Itoa(int(older.Level())))(c)
			c.Must(t, "MILLRACE UPGRADE")
			level(knows)(c)
		}},
	} {
		t.Run(row.name, func(t *testing.T) {
			disk := newDisk()
			for _, life := range []struct {
				table *commands.Table
				use   func(*servertest.Client)
			}{{row.first, func(*servertest.Client) {}}, {newer, row.next}, {newer, level(knows)}} {
				must.OK(t, live(t, disk, life.table, life.use))
			}
			if err := live(t, disk, older, nil); !errors.Is(err, replication.ErrNewer) {
				t.Errorf("the older version: %v", err)
			}
		})
	}
}

func TestNoCommandRaisesTheLevel(t *testing.T) {
	t.Parallel()
	const rejected = " => is not available yet: .*millrace cluster upgrade"
	disk, older := newDisk(), commandstest.TableAt(feature.Workflows-1)
	must.OK(t, live(t, disk, older, func(c *servertest.Client) {
		c.Expect(t, "XGROUP CREATE jobs g 0 MKSTREAM\nXQ.SET jobs GROUP g ACKWAIT 60000 HISTORY 60000")
	}))

	must.OK(t, live(t, disk, control.NewTable(), func(c *servertest.Client) {
		for _, command := range []string{
			"XQ.SCHEDULE jobs first AFTER g 0 * f v",
			"XQ.SCHEDULE jobs second AFTER g 1 missing * f v",
			"XQ.SCHEDULE jobs later DEDUP IN 60000 * f v",
			"XQ.RETRY jobs g NAME first",
		} {
			c.Expect(t, command+rejected)
			c.Expect(t, "MULTI\nXADD jobs * f v\n"+command+rejected+"\nEXEC => EXECABORT")
		}
		c.Must(t, "XADD jobs * f v") // it would carry a raised level
	}))

	must.OK(t, live(t, disk, older, func(c *servertest.Client) { c.Expect(t, "XLEN jobs => ^1$") }))
	must.OK(t, live(t, disk, control.NewTable(), func(c *servertest.Client) {
		c.Expect(t, "MILLRACE UPGRADE => OK\nXQ.SCHEDULE jobs first AFTER g 0 * f v => ^1$")
	}))
}

func wantLevel(t *testing.T, when string, p *process, want uint32) {
	t.Helper()
	if lowest, highest := p.partitions.Levels(); lowest != want || highest != want {
		t.Errorf("%s: levels %d to %d, want %d", when, lowest, highest, want)
	}
}

func TestStandaloneNodeRaisesItsLevelAfterAnHour(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "idles for hours of virtual time, which is slow with -race")
	servertest.InVirtualTime(t, func(t *testing.T) {
		s := newSite(t)
		s.table = commandstest.TableAt(feature.Newest - 1)
		p, _ := s.start("n0", servertest.InPartitions(2))
		s.table = nil
		must.OK(t, p.stop(t))
		p, _ = s.start("n0", servertest.InPartitions(2))
		time.Sleep(2 * time.Minute)
		must.OK(t, p.stop(t))
		p, c := s.start("n0", servertest.InPartitions(2))
		c.Expect(t, `
			XGROUP CREATE jobs g 0 MKSTREAM
			XQ.SET jobs MAXLEN 100 ACKED
			XQ.SET jobs GROUP g ACKWAIT 1000 ORDERBY k
			XQ.SET rows COMPACTBY k TOMBSTONE deleted
			XADD jobs * k a
			XREADGROUP GROUP g c STREAMS jobs >
			ACL SETUSER ann on
			SAVE`)
		time.Sleep(59 * time.Minute)
		wantLevel(t, "59 minutes after a restart", p, feature.Newest-1)
		time.Sleep(2 * time.Minute)
		wantLevel(t, "after an hour", p, feature.Newest)
		must.OK(t, p.stop(t))
		p, _ = s.start("n0", servertest.InPartitions(2))
		wantLevel(t, "after the next start", p, feature.Newest)
	})
}

// A standby is upgraded before its primary, and must be able to roll back for as long as that.
func TestStandbyClusterKeepsItsLevelUntilAnHourAfterItsPromotion(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "idles for hours of virtual time, which is slow with -race")
	servertest.InVirtualTime(t, func(t *testing.T) {
		s := newSite(t)
		s.table = commandstest.TableAt(feature.Newest - 1)
		primary, _ := s.start("n0", archiving)
		must.OK(t, primary.stop(t))
		old, _ := s.start("standby", following, servertest.Clustered)
		must.OK(t, old.stop(t))
		s.table = nil
		p, c := s.start("standby", following, servertest.Clustered)
		hasLevel := func(level uint32) { c.Expect(t, fmt.Sprintf("MILLRACE LEVEL => level %d known", level)) }
		time.Sleep(61 * time.Minute)
		hasLevel(feature.Newest - 1)
		must.Get(node{p.Node}.Promote(commands.Promotion{Force: true}))(t)
		time.Sleep(59 * time.Minute)
		hasLevel(feature.Newest - 1)
		time.Sleep(2 * time.Minute)
		hasLevel(feature.Newest)
	})
}

func TestStandbyKeepsItsLevelUntilAnHourAfterItsPromotion(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "idles for hours of virtual time, which is slow with -race")
	servertest.InVirtualTime(t, func(t *testing.T) {
		s := newSite(t)
		s.table = commandstest.TableAt(feature.Newest - 1)
		primary, _ := s.start("n0", archiving)
		must.OK(t, primary.stop(t))
		s.table = nil
		p, c := s.start("standby", following)
		c.Expect(t, "MILLRACE UPGRADE => READONLY")
		time.Sleep(61 * time.Minute)
		wantLevel(t, "as a standby", p, feature.Newest-1)
		_, err := node{p.Node}.Promote(commands.Promotion{Force: true})
		must.OK(t, err)
		time.Sleep(59 * time.Minute)
		wantLevel(t, "59 minutes after the promotion", p, feature.Newest-1)
		time.Sleep(2 * time.Minute)
		wantLevel(t, "an hour after the promotion", p, feature.Newest)
	})
}
