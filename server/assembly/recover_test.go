package assembly

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

const newDir = "/new"

// recoverOn recovers on a machine from which no other can be reached.
func recoverOn(t *testing.T, fs vfs.FS, to string, from ...string) (*offline.Recovery, error) {
	unreachable := func(context.Context, string) (net.Conn, error) { return nil, errors.New("unreachable") }
	return Recover(t.Context(), Outside{FS: fs, Dial: unreachable}, servertest.Config(), from, to, discard)
}

func recovered(t *testing.T, fs vfs.FS, from ...string) *offline.Recovery {
	t.Helper()
	r, err := recoverOn(t, fs, newDir, from...)
	must.OK(t, err)
	return r
}

// hashes returns the hashes of the states of all partitions.
func (p *process) hashes() (all []uint64) {
	for _, pt := range p.partitions.All() {
		pt.Inspect(func(replication.StateMachine, int64) { all = append(all, pt.Machine.State().Hash()) })
	}
	return all
}

// Whatever clients have done, a recovered directory has the very state that the killed node had, and the old directory is not
// touched: no operation on it is one that changes anything.
func TestRecoverGivesTheSameState(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it repeats a start or compares states, and other tests run the same goroutines")
	t.Parallel()
	first := firstSeed(t)
	for _, partitions := range []int{1, 3} {
		t.Run(fmt.Sprint("partitions=", partitions), func(t *testing.T) {
			disk := newDisk()
			p := start(t, disk, func(c *config.Config) { c.Partitions = partitions })
			c := dial(t, p)
			c.Must(t, "ACL SETUSER bob on >pw ~* +@all")
			changeAtRandom(t, c, rand.New(rand.NewPCG(first, 1)), 800)
			must.OK(t, p.Snapshot())
			changeAtRandom(t, c, rand.New(rand.NewPCG(first, 2)), 800)
			must.OK(t, p.stop(t))
			want, before := p.hashes(), contentsOf(t, disk, servertest.DataDir)
			r := recovered(t, vfs.WithFaults(disk, func(op vfs.Op) error {
				if op.Kind.Changes() && (strings.HasPrefix(op.Path, servertest.DataDir) || strings.HasPrefix(op.To, servertest.DataDir)) {
					t.Errorf("the old directory is changed: %v", op)
				}
				return nil
			}), servertest.DataDir)
			if got := hashesIn(t, disk, newDir, partitions); fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("the states have the hashes %x, want %x", got, want)
			}
			if after := contentsOf(t, disk, servertest.DataDir); fmt.Sprint(after) != fmt.Sprint(before) {
				t.Error("files of the old directory have changed")
			}
			again := start(t, disk, func(c *config.Config) { c.Dir = newDir })
			if again.disk.DataDir.Node().ClusterID != r.Cluster || r.Cluster == p.disk.DataDir.Node().ClusterID || again.disk.DataDir.Node().ID == p.disk.DataDir.Node().ID {
				t.Errorf("node %+v was %+v, said to be of cluster %s", again.disk.DataDir.Node(), p.disk.DataDir.Node(), r.Cluster)
			}
			dial(t, again).Must(t, "AUTH bob pw")
		})
	}
}

// Of several directories the newest log of each partition counts. Two of three nodes have everything that was acknowledged.
func TestRecoverTakesTheNewestLog(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	nodes, disks := threeNodes(t)
	c := dial(t, nodes[0])
	for _, key := range "abcd" {
		c.Must(t, fmt.Sprintf("SET %c first", key))
	}
	must.OK(t, nodes[2].stop(t))
	for _, key := range "abcd" {
		c.Must(t, fmt.Sprintf("SET %c second", key))
	}
	for _, p := range []*process{nodes[1], nodes[0]} {
		must.OK(t, p.stop(t))
	}
	disk := newDisk()
	for i, from := range disks {
		for path, text := range contentsOf(t, from, servertest.DataDir) {
			path = fmt.Sprint("/old", i, strings.TrimPrefix(path, servertest.DataDir))
			must.OK(t, disk.MkdirAll(filepath.Dir(path), 0o700))
			f, err := disk.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
			must.OK(t, err)
			writeFile(t, disk, path, []byte(text))
			f.Close()
		}
	}
	r := recovered(t, disk, "/old2", "/old0")
	if got, want := fmt.Sprint(hashesIn(t, disk, newDir, 2)), fmt.Sprint(nodes[0].hashes()); got != want {
		t.Errorf("hashes %s, want %s", got, want)
	}
	for _, p := range r.Partitions {
		if p.From != "/old0" || len(p.Lacks) > 0 {
			t.Errorf("partition %+v", p)
		}
	}
	if r, err := recoverOn(t, disk, "/other", "/old2"); err != nil || len(r.Partitions[0].Lacks) != 2 {
		t.Errorf("from one directory of three: %+v, %v", r, err)
	}
}

// As long as a node runs that makes a majority together with the one of the old directory, nothing is lost.
func TestRecoverRefusesWhileNothingIsLost(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	ca := certtest.New(t)
	ca.Sign("node", nil)
	for name, secure := range map[string]func(*config.Config){"plain": func(*config.Config) {}, "TLS": certified(ca, "node")} {
		t.Run(name, func(t *testing.T) {
			nodes, disks := threeNodes(t, secure)
			for _, p := range nodes[1:] {
				must.OK(t, p.stop(t))
			}
			last := nodes[0].bootstrap.Listener.Addr().String()
			reachesLast := func(ctx context.Context, addr string) (net.Conn, error) {
				if addr != last {
					return nil, errors.New("unreachable")
				}
				return new(net.Dialer).DialContext(ctx, "tcp", addr)
			}
			_, err := Recover(t.Context(), Outside{FS: disks[2], Dial: reachesLast}, servertest.Config(clustered(nil), secure), []string{servertest.DataDir}, newDir, discard)
			if err == nil || !strings.Contains(err.Error(), "recovery is not needed: the cluster can still reach a quorum with "+last+". Start the node on its old data directory "+servertest.DataDir) {
				t.Errorf("with a majority: %v", err)
			}
			recovered(t, disks[2], servertest.DataDir)
		})
	}
}
