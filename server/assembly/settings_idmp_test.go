package assembly

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/vfs"
)

func idmpWindow(d time.Duration) func(*config.Config) {
	return func(c *config.Config) { c.StreamIDMPDuration = d }
}

func idmpSize(n int64) func(*config.Config) {
	return func(c *config.Config) { c.StreamIDMPMaxSize = n }
}

// wantIDMP checks CONFIG GET, and the limits of a new stream in each of three partitions.
func wantIDMP(t *testing.T, c *servertest.Client, seconds, size int) {
	t.Helper()
	c.Expect(t, fmt.Sprintf("CONFIG GET stream-idmp-duration => %d]\nCONFIG GET stream-idmp-maxsize => %d]", seconds, size))
	for _, key := range []string{"a", "b", "c"} {
		c.Expect(t, fmt.Sprintf("DEL %s\nXADD %[1]s * f v\nXINFO STREAM %[1]s => idmp-duration %d idmp-maxsize %d ", key, seconds, size))
	}
}

func TestStartAppliesAChangedAndLargerIDMPSetting(t *testing.T) {
	t.Parallel()
	const most = 1_000_000
	type run struct {
		configure     func(*config.Config)
		seconds, size int
		then          string
	}
	unset, hour := func(*config.Config) {}, idmpWindow(time.Hour)
	for name, runs := range map[string][]run{
		"added":   {{unset, 100, most, ""}, {hour, 3600, most, ""}, {unset, 3600, most, ""}},
		"larger":  {{idmpSize(5), 100, 5, ""}, {idmpSize(6), 100, 6, ""}},
		"smaller": {{hour, 3600, most, ""}, {idmpWindow(time.Minute), 3600, most, ""}},
		"removed": {{idmpSize(5), 100, 5, ""}, {unset, 100, 5, ""}},
		"unchanged": {
			{unset, 100, most, ""}, {hour, 3600, most, "CONFIG SET stream-idmp-duration 7"}, {hour, 7, most, ""},
			{idmpWindow(time.Minute), 60, most, ""},
		},
		"smaller than CONFIG SET": {{unset, 100, most, "CONFIG SET stream-idmp-duration 7200"}, {hour, 7200, most, ""}},
		"another setting": {
			{unset, 100, most, ""},
			{func(c *config.Config) { c.StreamNodeMaxEntries = 500 }, 100, most, "CONFIG GET stream-node-max-entries => 100]"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			disk := newDisk()
			for _, r := range runs {
				p := start(t, disk, servertest.InPartitions(3), r.configure)
				c := dial(t, p)
				wantIDMP(t, c, r.seconds, r.size)
				if r.then != "" {
					c.Expect(t, r.then)
				}
				must.OK(t, p.stop(t))
			}
		})
	}
}

func TestStartWithoutAnIDMPRecordOnlyRecords(t *testing.T) {
	t.Parallel()
	golden := bytes.TrimSpace(must.Get(os.ReadFile("testdata/idmp-1.golden"))(t))
	for name, record := range map[string][]byte{"missing": nil, "damaged": golden[:20]} {
		t.Run(name, func(t *testing.T) {
			disk := newDisk()
			must.OK(t, start(t, disk, idmpSize(5)).stop(t))
			must.OK(t, disk.Remove(filepath.Join(servertest.DataDir, idmpRecordName)))
			if record != nil {
				must.OK(t, storage.WriteAtomic(disk, servertest.DataDir, idmpRecordName, record))
			}

			p := start(t, disk, idmpWindow(time.Hour), idmpSize(500))
			wantIDMP(t, dial(t, p), 100, 5)
			if got := must.Get(p.disk.DataDir.File(idmpRecordName).Read())(t); !bytes.Equal(got, golden) {
				t.Errorf("the record is\n%s\nwant\n%s", got, golden)
			}
			must.OK(t, p.stop(t))

			wantIDMP(t, dial(t, start(t, disk, idmpWindow(time.Hour), idmpSize(501))), 100, 501)
		})
	}
}

func TestChangedIDMPSettingDoesNotPreventAStart(t *testing.T) {
	t.Parallel()
	blocker := filepath.Join(servertest.DataDir, idmpRecordName+".tmp", "blocker")
	for name, obstruct := range map[string]func(*vfs.Mem) error{
		"full disk": func(disk *vfs.Mem) error {
			disk.SetLimit(disk.Used() + 64<<10)
			return nil
		},
		"unwritable record": func(disk *vfs.Mem) error { return disk.MkdirAll(blocker, 0o700) },
	} {
		t.Run(name, func(t *testing.T) {
			disk := newDisk()
			must.OK(t, start(t, disk).stop(t))
			must.OK(t, obstruct(disk))

			p := start(t, disk, idmpWindow(time.Hour))
			dial(t, p).Must(t, "PING")
			must.OK(t, p.stop(t))

			disk.SetLimit(0)
			wantIDMP(t, dial(t, start(t, disk, idmpWindow(time.Hour))), 3600, 1_000_000)
		})
	}
}

func TestChangedIDMPSettingOfOneNodeReachesTheCluster(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		s := newSite(t)
		three, join := servertest.InPartitions(3), func(c *config.Config) { c.Join = "n0:7000" }
		first, c := s.start("n0", servertest.Clustered, three)
		second, _ := s.start("n1", servertest.Clustered, three, join)
		third, _ := s.start("n2", servertest.Clustered, three, join, idmpWindow(2*time.Hour))
		waittest.Until(t, "all are voters", func() bool { return first.votersEverywhere(3) })
		wantIDMP(t, c, 100, 1_000_000) // a node that joins only records

		must.OK(t, second.stop(t))
		second, own := s.start("n1", servertest.Clustered, three, join, idmpWindow(time.Hour))
		wantIDMP(t, own, 3600, 1_000_000)
		if overruled := second.live.Overruled(); len(overruled) > 0 {
			t.Errorf("the node warns of %+v", overruled)
		}

		must.OK(t, third.stop(t))
		s.start("n2", servertest.Clustered, three, join, idmpWindow(2*time.Hour))
		time.Sleep(time.Minute)
		wantIDMP(t, c, 3600, 1_000_000)
	})
}

func TestStandbyAppliesAChangedIDMPSettingOnlyAsAPrimary(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		s := newSite(t)
		primary, _ := s.start("n0", archiving)
		must.OK(t, primary.stop(t))
		p, _ := s.start("standby", following)
		must.OK(t, p.stop(t))

		p, c := s.start("standby", following, idmpWindow(time.Hour))
		must.Get(node{p.Node}.Promote(commands.Promotion{Force: true}))(t)
		wantIDMP(t, c, 100, 1_000_000)
		must.OK(t, p.stop(t))

		_, c = s.start("standby", archiving, idmpWindow(time.Hour))
		wantIDMP(t, c, 3600, 1_000_000)
	})
}
