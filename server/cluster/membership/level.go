//lint:file-ignore ST1005 Clients read these texts.

package membership

import (
	"fmt"
	"math"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/feature"
)

// upgradeWithin is how long MILLRACE UPGRADE may take.
const upgradeWithin = time.Minute

// LevelError returns the error for a command that needs a higher log feature level than the cluster has reached.
func (ob *Observer) LevelError(level uint32, what string) error {
	switch l := ob.m.Cluster.Versions.Level(); {
	case l.Known < level:
		return fmt.Errorf("ERR %s requires Millrace %s on all nodes, but %s runs %s", what, feature.VersionOf(level), l.Least.Addr, l.Least.Version)
	case l.Now >= level:
		return fmt.Errorf("ERR %s is not available yet: the cluster has just been upgraded, try again shortly", what)
	case l.In > 0:
		return fmt.Errorf("ERR %s becomes available in %.0f minutes; to enable it now, run millrace cluster upgrade", what, math.Ceil(l.In.Minutes()))
	default:
		return fmt.Errorf("ERR %s becomes available within an hour; to enable it now, run millrace cluster upgrade", what)
	}
}

// Level implements commands.Cluster.
func (ad *Admin) Level() commands.ClusterLevel {
	l := ad.m.Cluster.Versions.Level()
	return commands.ClusterLevel{Now: l.Now, Known: l.Known, Least: commands.NodeID(l.Least.ID), In: l.In}
}

// Upgrade implements commands.Cluster.
func (ad *Admin) Upgrade(done func(error)) {
	ad.runAsync(upgradeWithin, ad.m.Cluster.Versions.Upgrade, done)
}
