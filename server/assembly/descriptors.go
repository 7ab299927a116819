package assembly

import (
	"fmt"

	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/config"
)

// File descriptors that are reserved, so that clients cannot use them all: for the node's log, snapshots, listeners, rejected
// clients and up to 8 reads of pack files; for each event loop; for the files of each partition; and for the connections to other nodes. Without
// this reserve, a node could accept clients but be unable to write.
const (
	ownDescriptors       = 37
	loopDescriptors      = 3
	partitionDescriptors = 4
	peerDescriptors      = 32
)

// packDescriptors returns how many pack files stay open. They get none of the first 1024 descriptors.
func packDescriptors(descriptors uint64) int { return int(min((max(descriptors, 1024)-1024)/64, 1024)) }

// sentinelDescriptors returns how many connections the Sentinel port accepts.
func sentinelDescriptors(c *config.Config, descriptors uint64) int {
	if c.SentinelAddr == "" {
		return 0
	}
	return int(min(descriptors/4, 10_000))
}

// clientLimit returns how many clients a process can serve with the given descriptor limit.
func clientLimit(descriptors uint64, loops, partitions int, clustered bool) int {
	reserve := ownDescriptors + loopDescriptors*loops + partitionDescriptors*partitions + packDescriptors(descriptors)
	if clustered {
		reserve += peerDescriptors
	}
	return max(1, int(min(descriptors, 1<<32))-reserve)
}

// clientLimit returns how many clients the node can serve within the system's limit on open files.
func (n *Node) clientLimit() int {
	limit := clientLimit(maxDescriptors(), resp.Loops(n.live.Config().EventLoops), len(n.partitions.All()), n.membership != nil)
	return max(1, limit-sentinelDescriptors(n.live.Config(), maxDescriptors()))
}

// lowerMaxClients lowers maxclients to what the system allows.
func (n *Node) lowerMaxClients() {
	asked, limit := n.live.Config().MaxClients, n.clientLimit()
	if asked <= limit {
		return
	}
	n.logger.Warn("lowered maxclients to fit the open file limit: raise the limit with ulimit -n",
		"code", "config-maxclients-lowered", "maxclients", limit, "asked", asked, "files", maxDescriptors())
	n.live.Adopt(func(c *config.Config) { c.MaxClients = limit })
}

// checkMaxClients rejects a maxclients above what the system allows, with Redis' error message.
func (n *Node) checkMaxClients(c *config.Config) error {
	if limit := n.clientLimit(); c.MaxClients > limit {
		return fmt.Errorf("The operating system is not able to handle the specified number of clients, try with %d", limit) //lint:ignore ST1005 as Redis has it
	}
	return nil
}
