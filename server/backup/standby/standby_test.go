package standby_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup/backuptest"
	"github.com/millrace-io/millrace/server/backup/standby"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/vfs"
)

// node is a primary with one replica, and with an archiver that is up to date. It runs no Raft.
type node struct {
	standby.Replicas
	standby.Cluster
	replica
	role    *standby.Role
	standby *standby.Standby
	unfit   string // why the archiver would not allow a demotion
	flushes atomic.Int32
}

type replica struct {
	standby.Replica
	sealed atomic.Bool
}

func (r *replica) Sealed() bool                          { return r.sealed.Load() }
func (r *replica) Seal(replication.Replier)              { r.sealed.Store(true) }
func (r *replica) Unseal(replication.Replier)            { r.sealed.Store(false) }
func (*replica) Leads() bool                             { return true }
func (*replica) RefuseWaiters()                          {}
func (*replica) Leader() (node, term uint64, known bool) { return 1, 1, true }

func (n *node) All() []standby.Replica                  { return []standby.Replica{&n.replica} }
func (n *node) Flush()                                  { n.flushes.Add(1) }
func (n *node) DemotionObstacle(context.Context) string { return n.unfit }
func (*node) Follows() bool                             { return false }
func (*node) Stats() stats.Archive                      { return stats.Archive{} }
func (*node) State() *meta.State                        { return new(meta.State) }
func (*node) UpNodes() []uint64                         { return []uint64{1, 2} }
func (*node) StandbyObstacle() string                   { return "" }

func (n *node) Current(context.Context) (*meta.State, error) { return n.State(), nil }

func newNode(t *testing.T, peers *rpc.Peers, c *config.Config) *node {
	dir, err := storage.Open(vfs.NewMem(), "data", storage.Options{Now: time.Now(), Partitions: 1, Identity: storage.NewIdentity})
	if err != nil {
		t.Fatal(err)
	}
	n, live := new(node), config.NewLive(c)
	if n.role, err = standby.OpenRole(dir, live); err != nil {
		t.Fatal(err)
	}
	n.standby = standby.New(standby.Options{Live: live, RPC: peers, Node: peers.Self(), Partitions: n, Cluster: n, Role: n.role, Archiver: n})
	go n.standby.Run(t.Context())
	return n
}

func (n *node) demote(t *testing.T) error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	return n.standby.Demote(ctx)
}

func TestDemotionSealsUntilItIsAborted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, new(rpctest.Network).Add(1), config.Default())
		err := n.demote(t) // the archiver never writes the last file
		if err == nil || !n.Sealed() || n.flushes.Load() == 0 || n.role.Refusal() == nil {
			t.Errorf("error %v, sealed %v, %d flushes, writes get %v", err, n.Sealed(), n.flushes.Load(), n.role.Refusal())
		}
		if _, err := n.standby.Promote(t.Context(), commands.Promotion{}); err == nil {
			t.Error("a promotion succeeds before the last file is written")
		}
		record := n.role.Get()
		record.Role = meta.Leads
		err = n.role.Change(t.Context(), record, nil)
		synctest.Wait()
		if err != nil || n.Sealed() || n.role.Refusal() != nil {
			t.Errorf("after the abort: error %v, sealed %v, writes get %v", err, n.Sealed(), n.role.Refusal())
		}
	})
}

func TestDemotionIsRejectedIfNoStandbyCouldFollow(t *testing.T) {
	for want, prepare := range map[string]func(n *node, other *config.Config){
		"no backup": func(n *node, _ *config.Config) { n.unfit = "no backup" },
		meta.FormatID(2) + " lacks the private key": func(_ *node, other *config.Config) { other.BackupKey = backuptest.PublicKey },
	} {
		synctest.Test(t, func(t *testing.T) {
			var network rpctest.Network
			n, other := newNode(t, network.Add(1), config.Default()), config.Default()
			prepare(n, other)
			newNode(t, network.Add(2), other)
			if err := n.demote(t); err == nil || !strings.Contains(err.Error(), want) || n.role.Refusal() != nil {
				t.Errorf("error %v, want %q; writes get %v", err, want, n.role.Refusal())
			}
		})
	}
}

func TestWritesNeedALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := config.Default()
		c.BackupLog, c.BackupLogWithin = true, time.Minute
		role := newNode(t, new(rpctest.Network).Add(1), c).role
		for _, row := range []struct {
			age  time.Duration
			want error
		}{{time.Hour, standby.ErrBehind}, {time.Second, nil}, {time.Hour, nil}} { // an older lease does not replace a newer one
			role.Extend(standby.Lease{At: time.Now().Add(-row.age), Within: time.Minute})
			if err := role.Refusal(); err != row.want {
				t.Errorf("after a lease that is %v old: %v", row.age, err)
			}
		}
	})
}
