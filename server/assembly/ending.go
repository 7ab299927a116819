package assembly

import (
	"errors"
	"syscall"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/replication/raftshim"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/backup/standby"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/storage"
)

// Ending classifies the error that Run returned. It indicates whether restarting the node can help.
type Ending uint8

// The reasons why Run returns.
const (
	Failed       Ending = iota // any other error; a restart may succeed
	Removed                    // the node was removed from its cluster, and its data directory is obsolete
	Refused                    // the cluster rejects the node, because of its secret or its data directory
	AddressTaken               // the address is in use by another process
	Damaged                    // the data directory is corrupt
	Restarts                   // not a failure: MILLRACE RESTART requests a restart with the current settings
	DiskStalled                // a disk made no progress for 5 seconds while the node had to stop
)

// EndingOf returns the Ending of an error of Run.
func EndingOf(err error) Ending {
	var refused *mesh.RefusedError
	var remote *mesh.RemoteError
	switch {
	case errors.Is(err, errRestart):
		return Restarts
	case errors.Is(err, cluster.ErrRemoved):
		return Removed
	case errors.As(err, &refused), errors.As(err, &remote), errors.Is(err, cluster.ErrCopied), errors.Is(err, storage.ErrRejected),
		errors.Is(err, raftshim.ErrOtherHistory):
		return Refused
	case errors.Is(err, syscall.EADDRINUSE):
		return AddressTaken
	case offline.IsDamage(err), tiered.IsDamage(err) && !errors.Is(err, replication.ErrStartAgain),
		errors.Is(err, cluster.ErrSettings), errors.Is(err, standby.ErrDamaged):
		return Damaged
	case errors.Is(err, ErrDiskStalled):
		return DiskStalled
	}
	return Failed
}
