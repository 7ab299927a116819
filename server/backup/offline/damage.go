package offline

import (
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/storage/log"
)

// IsDamage reports whether err indicates corruption of synced data in the data directory. A restart would hit the same error.
func IsDamage(err error) bool {
	var damage *log.DamageError
	return errors.As(err, &damage) || errors.Is(err, raftstore.ErrNoBaseSnapshot)
}

// ExplainDamage adds advice to a corruption error, and returns other errors unchanged. The advice warns against copies: a cluster
// member that starts from an earlier copy of its directory would forget its votes and acknowledgements.
func ExplainDamage(err error) error {
	if !IsDamage(err) {
		return err
	}
	return fmt.Errorf("%w. The disk or another program has corrupted synced data, so a restart will not help. Standalone node: promote its standby "+
		"or restore its archive, if it has one. Otherwise restore a backup with millrace restore, which loses the writes after that backup. "+
		"Cluster member: remove it with millrace cluster remove, then start it with an empty data directory and --join, and it replicates all data from the other nodes; never replace its data directory with a copy", err)
}
