package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
)

// speaking starts the nodes 1, 2 and so on, each with the given newest version of the protocol.
func (c *cluster) speaking(prepare func(uint64, *mesh.Mesh), versions ...uint16) {
	c.t.Helper()
	for i, version := range versions {
		id := uint64(i + 1)
		o := c.options(id)
		mesh.SpeakVersion(&o, version)
		c.start(o, func(m *mesh.Mesh) { prepare(id, m) })
	}
}

// During a rolling upgrade the nodes run two versions. All features work between them as between nodes of one version.
func TestMixedVersions(t *testing.T) {
	for _, versions := range [][2]uint16{{3, 3}, {3, 4}, {4, 3}} {
		t.Run(fmt.Sprintf("%d and %d", versions[0], versions[1]), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, meshtest.New())
				got := make(chan received, 1)
				c.speaking(func(id uint64, m *mesh.Mesh) { answering(id, m); collect(got)(id, m) }, versions[:]...)
				for from, to := range map[uint64]uint64{1: 2, 2: 1} {
					c.nodes[from].SetPeers([]uint64{to})
					c.nodes[from].next(t)
					c.nodes[from].Send(to, kindNumber, []byte("message"))
					if r := expect(t, got); r.from.Node != from || string(r.body) != "message" {
						t.Errorf("%q from node %d", r.body, r.from.Node)
					}
					if out, err := c.nodes[from].Call(context.Background(), to, kindEcho, []byte("call")); err != nil || string(out) != "call" {
						t.Errorf("node %d calls: %q, %v", from, out, err)
					}
				}
				joinBySnapshot(t, c)
				for id, n := range c.nodes {
					if log := n.log.String(); strings.Contains(log, "rejected") || strings.Contains(log, "refused") {
						t.Errorf("node %d: %s", id, n.log)
					}
				}
			})
		})
	}
}

// joinBySnapshot makes node 2 join a Raft group whose only log entries are in node 1's snapshot. Both keep working afterwards.
func joinBySnapshot(t *testing.T, c *cluster) {
	t.Helper()
	members := c.group(1, []uint64{1}, 1)
	replicate(t, members, 0, 10)
	if err := members[1].Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	members[2] = c.join(1, 2, nil)
	if err := members[1].AddVoter("2", "2", 0, 0).Error(); err != nil {
		t.Fatal(err)
	}
	replicate(t, members, 10, 20)
	same(t, members, 20)
}

// Nodes of versions 3 and 5 have no common version. Both log that, whichever dials. Neither exits, and both keep working with a node
// of version 4.
func TestVersionsTooFarApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, meshtest.New())
		c.speaking(answering, 3, 4, 5)
		for from, to := range map[uint64]uint64{1: 3, 3: 1} {
			_, err := c.nodes[from].Call(context.Background(), to, kindEcho, nil)
			var apart *mesh.VersionError
			var refused *mesh.RefusedError // a RefusedError may terminate a process
			if !errors.As(err, &apart) || errors.As(err, &refused) {
				t.Errorf("node %d calls node %d: %v", from, to, err)
			}
		}
		for _, id := range []uint64{1, 3} {
			waittest.Until(t, "a line in the log", func() bool { return strings.Contains(c.nodes[id].log.String(), "connection between nodes rejected") })
			for _, says := range []string{"node 0000000000000001", "node 0000000000000003", "version 3", "version 5"} {
				if text := c.nodes[id].log.String(); !strings.Contains(text, says) {
					t.Errorf("node %d does not say %s: %s", id, says, text)
				}
			}
			for from, to := range map[uint64]uint64{id: 2, 2: id} {
				if _, err := c.nodes[from].Call(context.Background(), to, kindEcho, nil); err != nil {
					t.Errorf("node %d calls node %d: %v", from, to, err)
				}
			}
		}
	})
}

func TestVersion2IsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, meshtest.New())
		c.speaking(answering, 2, 3)
		_, err := c.nodes[2].Call(context.Background(), 1, kindEcho, nil)
		if mismatch, ok := errors.AsType[*mesh.VersionError](err); !ok || !mismatch.IsOlder(1) || mismatch.IsOlder(3) {
			t.Errorf("got %v, want that node 1 is older", err)
		}
	})
}
