package control

import (
	"errors"
	"math"
	"strconv"

	"github.com/millrace-io/millrace/commands"
)

var errStandalone = errors.New("ERR this node is not in a cluster: start it with cluster-addr")

// MILLRACE: commands for the operators of a cluster.
var millrace = Command{
	Name: "millrace", Syntax: "MILLRACE",
	Summary: "A container for Millrace administration commands.",
	Since:   "0.1.0", Group: "cluster", Complexity: "Depends on subcommand.",
	Arity: -2, Categories: CatSlow,
	Sub: []*Command{
		&millraceAdd, &millraceBackup, &millraceCancel, &millraceCheckSplit, &millraceClients, &millraceCompact, &millraceCount, &millraceDatabase, &millraceDemote, millraceHelp, &millraceHistory, &millraceKeep, &millraceLevel, &millraceLost, &millraceMark,
		&millraceMerge, &millraceMove, &millraceMoveReport, &millraceMoves, &millraceNodes, &millraceOverview, &millracePlace, &millracePromote, &millraceProxy, &millraceRemove, &millraceRestart, &millraceSettings, &millraceSnapshot, &millraceSplit, &millraceStream,
		&millraceStreamHistory, &millraceStreams, &millraceSyncClock, &millraceTransfer, &millraceUpgrade,
	},
}

var millraceHelp = commands.HelpCommand("millrace", "cluster", "0.1.0", 0,
	"ADD <host:port>", "    Add the empty node with this cluster address to the cluster.",
	"BACKUP [FAST | <id> | NOW]", "    Start a backup, or return its next chunk. NOW writes a backup to backup-to.",
	"CANCEL", "    Stop a split or merge. Slots already migrated stay on the target.",
	"CHECKSPLIT <partition> [<slot>]", "    Return warnings about recent commands that would fail after this split.",
	"CLIENTS", "    Return the clients of all nodes, as JSON.",
	"COMPACT", "    Erase deleted stream entries from the pack files, snapshots and logs of all nodes.",
	"COUNT <key> <start> <end>", "    Return the number of stream entries between two IDs.",
	"DATABASE <index> [UNSHARDED | SHARDED]", "    Return or change the mode of a database. All keys of an unsharded one are in one partition.",
	"DEMOTE", "    Stop accepting writes, flush the archive, and become a standby.",
	"HISTORY <start> <end> <steps>", "    Return time series of node metrics, and events, as JSON.",
	"KEEP <node-id>", "    Cancel the removal of a node that has not left yet.",
	"LEVEL", "    Return the current feature level, and the highest one that all nodes support.",
	"LOST [VERIFY | DROP <digest>]", "    Return the cold entries that no node can read, as JSON. DROP deletes them.",
	"MARK <text>", "    Record an event, such as a deployment, in the metrics history.",
	"MERGE <partition>", "    Migrate all hash slots of a partition to an adjacent partition.",
	"MOVE <SWITCH | STOP | FORGET> <id>", "    Cut over or stop an import from Redis, or remove a finished one.",
	"MOVEREPORT <report>", "    Report the progress of an import from Redis. Used by millrace import.",
	"MOVES", "    Return the status of imports from Redis, as JSON.",
	"NODES", "    Return the nodes of the cluster and the partitions that they lead.",
	"OVERVIEW", "    Return the health of the node or its cluster, with any warnings, as JSON.",
	"PLACE <partition> [<node-id> ...]", "    Pin a partition's replicas to these nodes, or restore automatic placement.",
	"PROMOTE [FORCE | NEWARCHIVE]", "    Promote this standby to primary.",
	"PROXY", "    Forward the commands of this connection instead of redirecting them.",
	"REMOVE <node-id>", "    Remove a node from the cluster, whether it is up or down.",
	"RESTART [<node-id>]", "    Restart this node or another one, unless that would make writes unavailable.",
	"SETTINGS [RESET <setting>]", "    Return the settings and their sources, as JSON. RESET undoes CONFIG SET for one.",
	"SNAPSHOT [<partition>]", "    Take a snapshot of one partition, or of all, on this node.",
	"SPLIT <partition> [<slot>]", "    Migrate a partition's hash slots, starting at <slot>, to a new partition.",
	"STREAM <key>", "    Return statistics for a stream, its groups and their consumers, as JSON.",
	"STREAMHISTORY <start> <end> <steps> <key> [<key> ...]", "    Return time series of stream metrics, as JSON.",
	"STREAMS [MATCH <pattern>] [BY <order>] [SKIP <n>] [COUNT <n>]", "    Return streams with their groups, as JSON.",
	"SYNCCLOCK [DRYRUN]", "    Step the clocks of all partitions to the system time.",
	"TRANSFER [<partition>] [<node-id>]", "    Make a node the leader of one partition, or of all.",
	"UPGRADE", "    Raise the feature level to the highest that all nodes support. Older versions can then no longer be members.",
)

// requireCluster serves a subcommand only on a cluster member. A standalone node rejects it.
func requireCluster(serve func(c *ServeCall, cluster commands.Cluster) error) func(*ServeCall) error {
	return func(c *ServeCall) error {
		cluster := c.Node.Cluster()
		if cluster == nil {
			return errStandalone
		}
		return serve(c, cluster)
	}
}

// memberOf returns the member with the given ID, in Millrace or Redis format.
func memberOf(t *commands.Topology, arg []byte) (*commands.ClusterNode, error) {
	id, ok := commands.ParseNodeID(string(arg))
	if !ok {
		return nil, errors.New("ERR invalid node ID '" + commands.Quoted(arg) + "': expected 16 hex digits, as shown by MILLRACE NODES")
	}
	switch n := t.Node(id); {
	case n == nil:
		return nil, errors.New("ERR no node " + id.String() + " in this cluster")
	case n.State == commands.NodeRemoved:
		return nil, errors.New("ERR node " + id.String() + " has already been removed")
	default:
		return n, nil
	}
}

// partitionOf parses the number of an existing partition.
func partitionOf(t *commands.Topology, arg []byte) (int, error) {
	n, ok := commands.ParseInt(arg)
	if ok && n >= 0 && n <= math.MaxInt32 && t.Partition(int(n)) != nil {
		return int(n), nil
	}
	hint := "valid numbers are 0 to " + strconv.Itoa(len(t.Partitions)-1)
	if last := len(t.Partitions) - 1; last > 0 && t.Partitions[last].Number != last {
		hint = "run millrace cluster status to list the partitions"
	}
	return 0, errors.New("ERR no partition '" + commands.Quoted(arg) + "': " + hint)
}
