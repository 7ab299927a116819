//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"errors"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// Errors of Redis Cluster, for clients that are redirected to the leaders.
var (
	// ErrSlotNotServed rejects a command whose slot belongs to no partition. ErrClusterDown rejects a command whose partition has no
	// known leader. In both cases the command was not run.
	ErrSlotNotServed = errors.New("CLUSTERDOWN Hash slot not served")
	ErrClusterDown   = errors.New("CLUSTERDOWN The cluster is down")
	// ErrLeaderAddress rejects a command whose partition has a leader to which the client cannot be redirected.
	ErrLeaderAddress = errors.New("CLUSTERDOWN leader address unknown: the partition's leader has just started, or lacks addr or tls-addr")

	ErrSelectInCluster = errors.New("ERR SELECT is not allowed in cluster mode")
	errSwapInCluster   = errors.New("ERR SWAPDB is not allowed in cluster mode")
	errMoveInCluster   = errors.New("ERR MOVE is not allowed in cluster mode")
	errCopyInCluster   = errors.New("ERR Copying to another database is not allowed in cluster mode")
)

// ErrMoved redirects a client to the leader of a slot.
func ErrMoved(slot uint16, leader *ClusterNode) error {
	return errors.New("MOVED " + strconv.Itoa(int(slot)) + " " + leader.Client.String())
}

// SlotOf returns the hash slot of all keys among args. keyed is false when there are no
// keys. Shard channels count as keys. If the slots differ, the error is ErrCrossSlot.
func SlotOf(args [][]byte, keys []Key) (slot uint16, keyed bool, err error) {
	for _, k := range keys {
		s := keyspace.Slot(args[k.Index])
		if keyed && s != slot {
			return slot, keyed, ErrCrossSlot
		}
		slot, keyed = s, true
	}
	return slot, keyed, nil
}

// RefusedInCluster returns an error if the command needs more than one database, and nil otherwise. A cluster that redirects clients
// has only one database.
func (c *Command) RefusedInCluster(args [][]byte) error {
	switch c.Name {
	case "swapdb":
		return errSwapInCluster
	case "move":
		return errMoveInCluster
	case "copy":
		if copiesElsewhere(args) {
			return errCopyInCluster
		}
	}
	return nil
}

// copiesElsewhere reports whether the arguments of a COPY are valid and name another
// database.
func copiesElsewhere(args [][]byte) (elsewhere bool) {
	for i := 3; i < len(args); i++ {
		switch {
		case EqualFold(args[i], "replace"):
		case EqualFold(args[i], "db") && i+1 < len(args):
			i++
			db, err := ParseInteger(args[i])
			if err != nil {
				return false
			}
			elsewhere = db != 0
		default:
			return false
		}
	}
	return elsewhere
}
