package control

import (
	"fmt"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
)

func (it *infoText) stats(f *stats.Node) {
	t, all := &f.Traffic, f.Total()
	it.line("total_connections_received", t.ConnectionsReceived)
	it.line("total_commands_processed", t.Commands)
	it.line("instantaneous_ops_per_sec", int64(t.Recent.Commands))
	it.line("total_net_input_bytes", t.NetIn)
	it.line("total_net_output_bytes", t.NetOut)
	it.line("total_net_repl_input_bytes", 0)
	it.line("total_net_repl_output_bytes", 0)
	it.line("instantaneous_input_kbps", fmt.Sprintf("%.2f", t.Recent.NetIn/1024))
	it.line("instantaneous_output_kbps", fmt.Sprintf("%.2f", t.Recent.NetOut/1024))
	it.line("instantaneous_input_repl_kbps", "0.00")
	it.line("instantaneous_output_repl_kbps", "0.00")
	it.line("rejected_connections", t.ConnectionsRejected)
	it.line("sync_full", 0)
	it.line("sync_partial_ok", 0)
	it.line("sync_partial_err", 0)
	it.line("expired_subkeys", all.ExpiredFields)
	it.line("expired_keys", all.Expired)
	it.line("expired_stale_perc", "0.00") // always 0, because keys are deleted in the order of their expiration times
	it.line("expired_time_cap_reached_count", 0)
	it.line("evicted_keys", 0)
	it.line("evicted_clients", f.Traffic.Evicted)
	it.line("keyspace_hits", all.Hits)
	it.line("keyspace_misses", all.Misses)
	it.line("pubsub_channels", f.PubSub.Channels)
	it.line("pubsub_patterns", f.PubSub.Patterns)
	it.line("pubsubshard_channels", f.PubSub.ShardChannels)
	it.line("latest_fork_usec", 0)
	it.line("total_forks", 0)
	it.line("migrate_cached_sockets", 0)
	it.line("tracking_total_keys", f.Tracking.Keys)
	it.line("tracking_total_items", f.Tracking.Items)
	it.line("tracking_total_prefixes", f.Tracking.Prefixes)
	it.line("unexpected_error_replies", 0)
	it.line("total_error_replies", t.ErrorReplies)
	it.line("dump_payload_sanitizations", 0)
	it.line("total_reads_processed", t.Reads)
	it.line("total_writes_processed", t.Writes)
	it.line("client_query_buffer_limit_disconnections", t.QueryBufferDisconnections)
	it.line("client_output_buffer_limit_disconnections", t.OutputLimitDisconnections)
	it.line("eventloop_cycles", t.Rounds)
	it.line("instantaneous_eventloop_cycles_per_sec", int64(t.Recent.Rounds))
	it.line("tls_handshakes", t.Handshakes)
	it.line("tls_handshakes_failed", t.HandshakesFailed)
	it.line("acl_access_denied_auth", t.Denied.Logins)
	it.line("acl_access_denied_cmd", t.Denied.Commands)
	it.line("acl_access_denied_key", t.Denied.Keys)
	it.line("acl_access_denied_channel", t.Denied.Channels)
	it.line("acl_access_denied_tls_cert", t.Denied.Certificates)
}

func (it *infoText) commandStats(f *stats.Node) {
	for _, c := range f.Commands {
		usec := c.Took.Microseconds()
		fmt.Fprintf(it, "cmdstat_%s:calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d\r\n",
			c.Name, c.Calls, usec, float64(usec)/float64(max(c.Calls, 1)), c.Rejected, c.Failed)
	}
}

func (it *infoText) errorStats(f *stats.Node) {
	for _, e := range f.Errors {
		fmt.Fprintf(it, "errorstat_%s:count=%d\r\n", e.Code, e.Count)
	}
}

func (it *infoText) latencyStats(f *stats.Node) {
	for _, l := range f.Latencies {
		fmt.Fprintf(it, "latency_percentiles_usec_%s:", l.Command)
		between := ""
		for _, p := range l.Percentiles {
			percent := strconv.FormatFloat(p.Percent, 'f', -1, 64)
			fmt.Fprintf(it, "%sp%s=%.3f", between, percent, float64(p.Took)/float64(time.Microsecond))
			between = ","
		}
		it.WriteString("\r\n")
	}
}
