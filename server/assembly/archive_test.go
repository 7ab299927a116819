package assembly

import (
	"fmt"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// site is a network and a disk in a synctest bubble, with a directory for backups.
type site struct {
	t       *testing.T
	network *meshtest.Network
	disk    *vfs.Mem
	log     *servertest.Log // of all nodes
	table   *commands.Table // for the next start; nil means this version
}

func newSite(t *testing.T) *site {
	s := &site{t: t, network: meshtest.New(), disk: newDisk(), log: new(servertest.Log)}
	must.OK(t, s.disk.MkdirAll(backupDir, 0o700))
	return s
}

// start starts the node with a host name, and returns it with a client.
func (s *site) start(host string, change ...func(*config.Config)) (*process, *servertest.Client) {
	s.t.Helper()
	return s.launch(host, change...).awaitReady(s.t), s.dial(host)
}

func (s *site) launch(host string, change ...func(*config.Config)) *process {
	c := servertest.Config(append([]func(*config.Config){servertest.InBubble}, change...)...)
	c.Dir, c.Addr = "/"+host, host+":7001"
	if c.Clustered() {
		c.ClusterAddr = host + ":7000"
	}
	o := Outside{FS: s.disk, Listen: s.network.Listen, Dial: s.network.Dial(host + ":7000"), Table: s.table}
	return launchWith(s.t, o, c, s.log)
}

func (s *site) dial(host string) *servertest.Client {
	conn, err := s.network.Dial("client:1")(s.t.Context(), host+":7001")
	must.OK(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close() })
	return servertest.NewClient(conn)
}

func archiving(c *config.Config) { c.BackupTo, c.BackupLog = backupDir, true }
func following(c *config.Config) { c.BackupTo, c.BackupLog, c.Follow = backupDir, true, true }

func addEntries(t *testing.T, c *servertest.Client) {
	for i := range 200 {
		c.Must(t, fmt.Sprintf("XADD %c * n %d", 'a'+i%2, i))
	}
}

// wantArchived checks that the archive has the entries of addEntries, and that no node reported a loss.
func (s *site) wantArchived() {
	s.t.Helper()
	_, c := s.start("standby", following)
	time.Sleep(10 * time.Second)
	c.Expect(s.t, "XLEN a => ^100$\nXLEN b => ^100$")
	if s.log.Has("archive-incomplete") {
		s.t.Error("a node reports writes that are not archived")
	}
}

func TestStopArchivesOutstandingWrites(t *testing.T) {
	for name, running := range map[string]time.Duration{"after the first backup": 10 * time.Second, "before the first backup": 0} {
		t.Run(name, func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) {
				s := newSite(t)
				p, c := s.start("n0", archiving, servertest.InPartitions(3))
				time.Sleep(running)
				addEntries(t, c)
				must.OK(t, p.stop(t))
				s.wantArchived()
			})
		})
	}
}

func TestStopOfAClusterArchivesOutstandingWrites(t *testing.T) {
	for name, orders := range map[string][][]int{"at once": {{0, 1, 2}}, "first to last": {{0}, {1}, {2}}, "last to first": {{2}, {1}, {0}}} {
		t.Run(name, func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) {
				s := newSite(t)
				first, c := s.start("n0", archiving, servertest.Clustered)
				nodes := []*process{first}
				for _, host := range []string{"n1", "n2"} {
					p, _ := s.start(host, archiving, servertest.Clustered, func(c *config.Config) { c.Join = "n0:7000" })
					nodes = append(nodes, p)
				}
				waittest.Until(t, "all are voters", func() bool { return first.votersEverywhere(3) })
				time.Sleep(15 * time.Second)
				addEntries(t, c)
				for _, together := range orders {
					for _, i := range together {
						nodes[i].life.shutDown()
					}
					for _, i := range together {
						must.OK(t, nodes[i].wait(t))
					}
				}
				s.wantArchived()
			})
		})
	}
}

func TestStopReportsWritesThatItCannotArchive(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		s := newSite(t)
		p, c := s.start("n0", archiving)
		time.Sleep(10 * time.Second)
		must.OK(t, s.disk.Rename(backupDir, "/unmounted"))
		addEntries(t, c)
		must.OK(t, p.stop(t))
		if !s.log.Has("archive-incomplete") {
			t.Error("the log has no error")
		}

		must.OK(t, s.disk.Rename("/unmounted", backupDir))
		s.log = new(servertest.Log)
		p, _ = s.start("n0", archiving)
		must.OK(t, p.stop(t))
		s.wantArchived()
	})
}
