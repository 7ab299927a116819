package assembly

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// An operator can look at a node that is left of its cluster, and stop it. Programs learn what it waits for.
func TestNodeWithoutMajorityAnswersWhatItCan(t *testing.T) {
	t.Parallel()
	disks := []*vfs.Mem{newDisk(), newDisk()}
	first := start(t, disks[0], clustered(nil))
	nodes := []*process{first, start(t, disks[1], clustered(first))}
	waittest.Until(t, "both are voters", func() bool { return first.votersEverywhere(2) && nodes[1].votersEverywhere(2) })
	dial(t, nodes[0]).Must(t, "SET k v")
	dial(t, nodes[0]).Must(t, "ACL SETUSER ann on >pw ~* +@all")
	waittest.Until(t, "both have the user", func() bool { return dial(t, nodes[1]).Do(t, "AUTH ann pw") == "OK" })
	// A node that starts alone applies what it knows to be committed. That the last entry is, only the next one says on its disk.
	dial(t, nodes[0]).Must(t, "ACL SETUSER ann on")
	for _, p := range nodes {
		must.OK(t, p.stop(t))
	}
	opened := make(chan *Node, 1)
	left := run(t, func() (*Node, error) {
		n, err := openFS(disks[1], servertest.Config(clustered(nil)), discard)
		opened <- n
		return n, err
	})
	addr := (<-opened).addrs.plain
	var c *servertest.Client
	waittest.Until(t, "it answers", func() bool {
		conn, err := net.Dial("tcp", addr)
		must.OK(t, err)
		t.Cleanup(func() { conn.Close() })
		c = servertest.NewClient(conn)
		if err := c.SendLines("AUTH ann pw"); err != nil {
			return false
		}
		reply, err := c.Next()
		return err == nil && reply == "OK"
	})
	if info := fmt.Sprint(c.Do(t, "INFO")); !strings.Contains(info, "\r\nloading:1\r\n") {
		t.Errorf("INFO: %s", info)
	}
	if nodes := fmt.Sprint(c.Do(t, "MILLRACE NODES")); strings.Count(nodes, " state down ") != 1 {
		t.Errorf("MILLRACE NODES: %s", nodes)
	}
	for _, command := range []string{"GET k", "SET k w", "WATCH k", "PING"} {
		if got := c.Do(t, command); got != resptest.Error("LOADING this node is waiting for a quorum: 1 of 2 nodes are reachable") {
			t.Errorf("%s: %v", command, got)
		}
	}
	if got := c.Do(t, "CONFIG GET databases"); fmt.Sprint(got) != "[databases 16]" {
		t.Errorf("CONFIG GET: %v", got)
	}
	must.OK(t, c.SendLines("SHUTDOWN"))
	if got, err := c.Next(); !errors.Is(err, io.EOF) {
		t.Errorf("SHUTDOWN: %v, %v", got, err)
	}
	if err := left.wait(t); err != nil {
		t.Errorf("ended with %v", err)
	}
}

// Half of the data is that of the first partition. What is told of a start is true before, between and behind the two.
func TestStartTellsHowMuchItHasRead(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	two := func(c *config.Config) { c.Partitions = 2 }
	p := start(t, disk, two)
	c := dial(t, p)
	for i := range 400 {
		c.Must(t, fmt.Sprintf("SET k%d v", i))
	}
	p.stop(t)
	n, err := openFS(disk, servertest.Config(two), discard)
	must.OK(t, err)
	defer n.Close()
	says := func(least, limit int) {
		t.Helper()
		var percent int
		if _, err := fmt.Sscanf(n.collector.Health.WaitsFor(), "Millrace is starting: %d%% of the data is loaded", &percent); err != nil || percent < least || percent > limit {
			t.Errorf("it says %q, want %d to %d %%: %v", n.collector.Health.WaitsFor(), least, limit, err)
		}
	}
	says(0, 0)
	for i, pt := range n.partitions.All() {
		must.OK(t, pt.Start(t.Context()))
		says(40+i*60, 60+i*40)
	}
}
