package assembly

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// startVersion starts a standalone node in a bubble. A nil table means the current version.
func startVersion(t *testing.T, disk vfs.FS, table *commands.Table, partitions int) (*process, *servertest.Client) {
	network := meshtest.New()
	settings := servertest.Config(servertest.InPartitions(partitions), servertest.InBubble)
	p := run(t, func() (*Node, error) {
		return openOn(t.Context(), Outside{FS: disk, Table: table, Listen: network.Listen}, settings, discard)
	}).awaitReady(t)
	conn, err := network.Dial("client:1")(t.Context(), p.addr)
	must.OK(t, err)
	t.Cleanup(func() { conn.Close() })
	return p, servertest.NewClient(conn)
}

// addUntilFull adds up to that many MiB of random entries to the streams a and b. It returns how many
// were added before the first MISCONF.
func addUntilFull(t *testing.T, c *servertest.Client, mebibytes int) int {
	const perMebibyte = 32
	value := make([]byte, (1<<20)/perMebibyte*3/4)
	for i := range mebibytes * perMebibyte {
		rand.Read(value)
		reply := c.DoWords(t, "XADD", []string{"a", "b"}[i%2], "*", "f", base64.StdEncoding.EncodeToString(value))
		if strings.Contains(fmt.Sprint(reply), "MISCONF") {
			return i / perMebibyte
		}
		time.Sleep(5 * time.Millisecond)
	}
	return mebibytes
}

func TestUpgradeOnASmallDiskKeepsAcceptingWrites(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "fills a disk of 128 MiB")
	for _, partitions := range []int{1, 2} {
		t.Run(fmt.Sprint(partitions, " partitions"), func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) {
				disk := newDisk()
				old, c := startVersion(t, disk, commandstest.TableAt(4), partitions)
				addUntilFull(t, c, 36)
				disk = disk.CrashKeepNothing()
				must.OK(t, old.stop(t))
				disk.SetLimit(128 << 20)

				p, c := startVersion(t, disk, nil, partitions)
				if count := p.partitions.Snapshotter.Stats().Count; count < 2 {
					t.Errorf("the node starts after %d snapshots, which do not release the log", count)
				}
				if added := addUntilFull(t, c, 200); added < 24 || added == 200 {
					t.Fatalf("the node accepted %d MiB", added)
				}
				if _, level := p.partitions.Levels(); level != feature.Floor {
					t.Errorf("the level is %d", level)
				}
				for full := false; !full; {
					time.Sleep(spaceReportDelay)
					full = addUntilFull(t, c, 200) == 0
				}
				c.Must(t, "DEL a")
				time.Sleep(time.Minute)
				if added := addUntilFull(t, c, 16); added < 16 {
					t.Errorf("after a deletion, the node accepted %d MiB", added)
				}
			})
		})
	}
}

func TestSnapshotIntervalFollowsTheDiskAndTheData(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "writes 170 MiB of log")
	for name, row := range map[string]struct {
		disk      int64
		setting   string
		mebibytes int
		snapshots bool
	}{
		"small disk":      {disk: 128 << 20, mebibytes: 24, snapshots: true},
		"explicit size":   {disk: 128 << 20, mebibytes: 24, setting: "64mb"},
		"large disk":      {disk: 1 << 40, mebibytes: 24},
		"small snapshots": {disk: 1 << 40, mebibytes: 100, snapshots: true},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) {
				disk := newDisk()
				disk.SetLimit(row.disk)
				p, c := startVersion(t, disk, nil, 1)
				if row.setting != "" {
					c.Must(t, "CONFIG SET snapshot-log-bytes "+row.setting)
				}
				set := "SET k " + strings.Repeat("v", 32<<10)
				for range 32 * row.mebibytes {
					c.Must(t, set)
				}
				time.Sleep(spaceReportDelay)
				if count := p.partitions.Snapshotter.Stats().Count; (count > 0) != row.snapshots {
					t.Errorf("%d snapshots", count)
				}
			})
		})
	}
}
