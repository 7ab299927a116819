package server

import (
	"fmt"

	"github.com/millrace-io/millrace/server/config"
)

// File descriptors that are reserved for the node, so that clients can't take them all: for its
// log, snapshots, listeners, event loops and clients that are turned away; for the files of each
// partition; and for the connections to other nodes. Without them a node could accept clients and
// write nothing.
const (
	ownDescriptors       = 40
	partitionDescriptors = 4
	peerDescriptors      = 32
)

// mostClients returns how many clients a process may serve that may open that many descriptors.
func mostClients(descriptors uint64, partitions int, clustered bool) int {
	reserve := ownDescriptors + partitionDescriptors*partitions
	if clustered {
		reserve += peerDescriptors
	}
	return max(1, int(min(descriptors, 1<<32))-reserve)
}

// mostClients returns how many clients the node can serve within the system's limit on open files.
func (n *Node) mostClients() int {
	return mostClients(maxDescriptors(), len(n.partitions.All()), n.membership != nil)
}

// lowerMaxClients lowers maxclients to what the system allows.
func (n *Node) lowerMaxClients() {
	asked, most := n.live.Config().MaxClients, n.mostClients()
	if asked <= most {
		return
	}
	n.logger.Warn("lowered maxclients to what the limit on open files allows: raise it with ulimit -n", "maxclients", most, "asked", asked, "files", maxDescriptors())
	n.live.Adopt(func(c *config.Config) { c.MaxClients = most })
}

// checkMaxClients refuses more clients than the system allows, in Redis' words.
func (n *Node) checkMaxClients(c *config.Config) error {
	if most := n.mostClients(); c.MaxClients > most {
		return fmt.Errorf("The operating system is not able to handle the specified number of clients, try with %d", most) //lint:ignore ST1005 as Redis has it
	}
	return nil
}
