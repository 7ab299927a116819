package cluster

import (
	"github.com/millrace-io/millrace/server/cluster/fitness"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// The RPCs for cluster membership.
var (
	// hello returns the cluster that the called node belongs to.
	hello = rpc.Method[rpc.None, peersJSON]{Name: "cluster.Hello", Public: true}
	// requestJoin adds the caller to the cluster, and returns the cluster.
	requestJoin = rpc.Method[nodeJSON, peersJSON]{Name: "cluster.Join", Public: true}
	// recruit makes a node that waits for a cluster join the caller's.
	recruit = rpc.Method[peersJSON, rpc.None]{Name: "cluster.Recruit", Public: true}
	// getProgress returns the progress of all replicas on the called node.
	getProgress = rpc.Method[rpc.None, []Progress]{Name: "cluster.Progress"}
	// getReplicaProgress is like getProgress for one group. The result is zero if the node has no replica.
	getReplicaProgress = rpc.Method[uint32, Progress]{Name: "cluster.ReplicaProgress", Timeout: askWithin}
	// lastBoot returns the last start of the calling node that the called node has recorded. The called node then records the start in
	// the request, unless it is zero.
	lastBoot = rpc.Method[start, start]{Name: "cluster.LastBoot", Timeout: askWithin}
	// exchangeReports sends the caller's report about its disk and links, and returns that of the called node.
	exchangeReports = rpc.Method[fitness.Report, fitness.Report]{Name: "cluster.ExchangeReports"}
	// checkDisk returns when the called node has written to its log.
	checkDisk = rpc.Method[rpc.None, rpc.None]{Name: "cluster.CheckDisk"}
	// checkLinks, if its request is true, makes the called node call all others. It returns those that respond.
	checkLinks = rpc.Method[bool, []uint64]{Name: "cluster.CheckLinks"}
	// endProbation makes the called node forget the past faults of a node.
	endProbation = rpc.Method[uint64, rpc.None]{Name: "cluster.EndProbation", Timeout: statusWithin}
)
