package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/config"
)

// keepWithin is how long CONFIG SET waits for a majority of the cluster.
const keepWithin = 10 * time.Second

// clusterSettings stores cluster-wide CONFIG SET values in the meta group.
type clusterSettings struct{ *Membership }

func (c clusterSettings) String() string { return config.InCluster }

func (c clusterSettings) Kept() map[string]string { return cluster.Settings(c.Cluster.Meta.State()) }

func (c clusterSettings) Keep(values map[string]string, gone []string) error {
	ctx, cancel := context.WithTimeout(c.runCtx, keepWithin)
	defer cancel()
	err := c.Cluster.Meta.ChangeSettings(ctx, values, gone)
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("this is a cluster-wide setting, so changing it requires a quorum: %w", err)
	}
	return err
}

// Settings returns the store for cluster-wide settings. own holds the settings from when the node was standalone.
func (m *Membership) Settings(own map[string]string) config.Keeper {
	m.own = own
	return clusterSettings{m}
}

// MoveSettingsToCluster moves the standalone settings of a cluster's first node into the meta group. After a failure, the next start
// retries.
func (m *Membership) MoveSettingsToCluster(ctx context.Context) {
	if len(m.own) == 0 {
		return
	}
	for name := range cluster.Settings(m.Cluster.Meta.State()) {
		delete(m.own, name)
	}
	ctx, cancel := context.WithTimeout(ctx, keepWithin)
	defer cancel()
	err := m.Cluster.Meta.ChangeSettings(ctx, m.own, nil)
	if err == nil {
		err = cluster.SaveSettings(m.o.Disk.DataDir.FS(), m.o.Disk.DataDir.Dir(), nil)
	}
	if err != nil {
		m.o.Logger.Warn("cannot copy this node's standalone settings to the cluster", "code", "config-transfer-failed", "err", err)
	}
}

// FollowSettings calls follow whenever the cluster's settings may have changed, until ctx ends.
func (m *Membership) FollowSettings(ctx context.Context, follow func()) {
	followed := uint64(0)
	syncx.EveryTick(ctx, watchEvery, func() {
		if version := m.Cluster.Meta.State().Version(); version != followed {
			followed = version
			follow()
		}
	})
}
