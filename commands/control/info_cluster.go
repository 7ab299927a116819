package control

import (
	"fmt"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
)

// replication writes the Replication section of INFO, which is a superset of the reply of ROLE.
func (it *infoText) replication(f *stats.Node) {
	all := f.Total()
	if f.Replication.Follows {
		it.replica(&f.Replication, all.Applied)
	} else {
		it.master(&f.Replication)
	}
	if f.Server.Clustered {
		it.line("replicas_differ", all.Differing)
	}
	it.line("master_failover_state", "no-failover")
	it.line("master_replid", f.Server.RunID)
	it.line("master_replid2", strings.Repeat("0", 40))
	it.line("master_repl_offset", all.Applied)
	it.line("second_repl_offset", -1)
	it.line("repl_backlog_active", 0)
	it.line("repl_backlog_size", 1<<20)
	it.line("repl_backlog_first_byte_offset", 0)
	it.line("repl_backlog_histlen", 0)
}

func (it *infoText) master(r *stats.Replication) {
	it.line("role", "master")
	it.line("connected_slaves", len(r.Peers))
	for i, p := range r.Peers {
		it.line(fmt.Sprintf("slave%d", i), fmt.Sprintf("ip=%s,port=%d,state=online,offset=%d,lag=0", p.Host, p.Port, p.Applied))
	}
}

// replica writes the replication fields of a node that appears as a replica. It reports the last contact with a known leader as 0
// seconds ago, because heartbeats arrive several times per second.
func (it *infoText) replica(r *stats.Replication, applied uint64) {
	link, heard := "up", 0
	if r.MasterPort == 0 {
		link, heard = "down", -1
	}
	it.line("role", "slave")
	it.line("master_host", r.MasterHost)
	it.line("master_port", r.MasterPort)
	it.line("master_link_status", link)
	it.line("master_last_io_seconds_ago", heard)
	it.line("master_sync_in_progress", 0)
	it.line("slave_read_repl_offset", applied)
	it.line("slave_repl_offset", applied)
	if link == "down" {
		it.line("master_link_down_since_seconds", -1) // unknown
	}
	it.line("slave_priority", 100)
	it.line("slave_read_only", 1)
	it.line("replica_announced", 1)
	it.line("connected_slaves", 0)
}

// cluster writes the Cluster section of INFO: cluster_enabled, as in Redis, followed by the text of CLUSTER INFO, because that command
// is rejected in proxy mode.
func (it *infoText) cluster(f *stats.Node) {
	it.line("cluster_enabled", commands.Yes(f.Server.Redirects))
	if f.Server.Clustered {
		it.clusterState(&f.Cluster)
	}
}

// clusterState writes the text of CLUSTER INFO.
func (it *infoText) clusterState(c *stats.Cluster) {
	state := "ok"
	if c.SlotsServed < keyspace.Slots {
		state = "fail"
	}
	it.line("cluster_state", state)
	it.line("cluster_slots_assigned", c.SlotsAssigned)
	it.line("cluster_slots_ok", c.SlotsServed)
	it.line("cluster_slots_pfail", 0)
	it.line("cluster_slots_fail", c.SlotsAssigned-c.SlotsServed)
	it.line("cluster_known_nodes", c.Members)
	it.line("cluster_size", c.Leaders)
	it.line("cluster_current_epoch", c.Epoch)
	it.line("cluster_my_epoch", c.OwnEpoch)
	it.line("cluster_stats_messages_sent", c.Sent)
	it.line("cluster_stats_messages_received", c.Received)
	it.line("total_cluster_links_buffer_limit_exceeded", c.Dropped)
}
