package standalone

import (
	"fmt"
	"maps"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// infoFields are the fields that redis-cli --stat, redis_exporter, ioredis, RedisInsight and the
// Redis test suite read, by section.
var infoFields = map[string]string{
	"Server": "redis_version redis_git_sha1 redis_git_dirty redis_build_id redis_mode os arch_bits monotonic_clock multiplexing_api process_id process_supervised " +
		"run_id tcp_port server_time_usec uptime_in_seconds uptime_in_days hz configured_hz lru_clock executable config_file io_threads_active millrace_version",
	"Clients": "connected_clients cluster_connections maxclients client_recent_max_input_buffer client_recent_max_output_buffer blocked_clients tracking_clients " +
		"pubsub_clients watching_clients clients_in_timeout_table total_watched_keys total_blocking_keys total_blocking_keys_on_nokey",
	"Memory": "used_memory used_memory_human used_memory_rss used_memory_peak used_memory_peak_perc used_memory_overhead used_memory_startup used_memory_dataset " +
		"used_memory_dataset_perc total_system_memory used_memory_lua used_memory_scripts number_of_cached_scripts number_of_functions maxmemory maxmemory_human maxmemory_policy " +
		"allocator_allocated allocator_active allocator_resident mem_fragmentation_ratio mem_fragmentation_bytes mem_not_counted_for_evict mem_clients_normal " +
		"mem_clients_slaves mem_cluster_links mem_aof_buffer mem_replication_backlog mem_total_replication_buffers mem_allocator active_defrag_running " +
		"lazyfree_pending_objects lazyfreed_objects",
	"Persistence": "loading async_loading rdb_changes_since_last_save rdb_bgsave_in_progress rdb_last_save_time rdb_last_bgsave_status rdb_last_bgsave_time_sec " +
		"rdb_current_bgsave_time_sec rdb_saves rdb_last_cow_size aof_enabled aof_rewrite_in_progress aof_rewrite_scheduled aof_last_rewrite_time_sec " +
		"aof_last_bgrewrite_status aof_last_write_status aof_current_size aof_base_size aof_pending_bio_fsync aof_delayed_fsync module_fork_in_progress",
	"Stats": "total_connections_received total_commands_processed instantaneous_ops_per_sec total_net_input_bytes total_net_output_bytes instantaneous_input_kbps " +
		"instantaneous_output_kbps rejected_connections sync_full sync_partial_ok sync_partial_err expired_keys expired_stale_perc expired_time_cap_reached_count " +
		"evicted_keys evicted_clients keyspace_hits keyspace_misses pubsub_channels pubsub_patterns pubsubshard_channels latest_fork_usec tracking_total_keys " +
		"tracking_total_items tracking_total_prefixes unexpected_error_replies total_error_replies dump_payload_sanitizations total_reads_processed " +
		"total_writes_processed client_query_buffer_limit_disconnections client_output_buffer_limit_disconnections eventloop_cycles " +
		"instantaneous_eventloop_cycles_per_sec acl_access_denied_auth acl_access_denied_cmd acl_access_denied_key acl_access_denied_channel",
	"Replication": "role connected_slaves master_failover_state master_replid master_replid2 master_repl_offset second_repl_offset repl_backlog_active " +
		"repl_backlog_size repl_backlog_first_byte_offset repl_backlog_histlen",
	"CPU":     "used_cpu_sys used_cpu_user used_cpu_sys_children used_cpu_user_children used_cpu_sys_main_thread used_cpu_user_main_thread",
	"Cluster": "cluster_enabled",
}

func TestInfoHasTheFieldsOfTools(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		info := allInfo(t, p.Client())
		for section, fields := range infoFields {
			for _, field := range strings.Fields(fields) {
				if _, ok := info[field]; !ok {
					t.Errorf("%s has no %s", section, field)
				}
			}
		}
	})
}

// INFO returns the requested sections, in order.
func TestInfoSections(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := p.Client()
		node.MustDo(t, c, "SET", "k", "v")
		heads := func(args ...any) string {
			text := node.MustDo(t, c, append([]any{"INFO"}, args...)...).(string)
			return strings.Join(regexp.MustCompile(`(?m)^# \w+`).FindAllString(text, -1), " ")
		}
		byDefault := "# Server # Clients # Memory # Persistence # Stats # Replication # CPU # Modules # Errorstats # Cluster # Keyspace"
		all := strings.Replace(byDefault, "# Errorstats", "# Commandstats # Errorstats # Latencystats", 1)
		for _, row := range []struct {
			args []any
			want string
		}{
			{nil, byDefault}, {[]any{"default"}, byDefault}, {[]any{"all"}, all}, {[]any{"EVERYTHING"}, all},
			{[]any{"nosuch"}, ""}, {[]any{"keyspace", "ClIeNtS", "nosuch"}, "# Clients # Keyspace"},
			{[]any{"commandstats", "latencystats", "default"}, all},
		} {
			if got := heads(row.args...); got != row.want {
				t.Errorf("INFO %v: %s, want %s", row.args, got, row.want)
			}
		}
	})
}

// After the same commands, INFO reports the same counters as Redis.
func TestInfoCounts(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) { playCounts(t, p.Addr) })
}

func TestInfoCountsAgainstRedis(t *testing.T) {
	t.Parallel()
	playCounts(t, redistest.Start(t))
}

func playCounts(t *testing.T, addr string) {
	t.Helper()
	c := goredis.Patient(&redis.Options{Addr: addr, PoolSize: 1, Protocol: 2, DisableIdentity: true, MaxRetries: -1})
	defer c.Close()
	node.MustDo(t, c, "CONFIG", "RESETSTAT")
	raw := node.DialRaw(t, addr)
	raw.Send("SET k v\r\nGET k\r\nGET no\r\nMGET k k no\r\nEXISTS k no no\r\nTTL k\r\nTYPE no\r\nSTRLEN k\r\nXADD s 1-1 f v\r\nXLEN s\r\nXLEN no\r\nXRANGE s - +\r\n" +
		"XADD k * f v\r\nXADD s 1-1 f v\r\nXADD s x\r\nXADD s bad f v\r\nFOO\r\nGET\r\nSELECT 99\r\nXREADGROUP GROUP g c STREAMS s >\r\n" +
		"SET gone v PX 1\r\nMULTI\r\nGET k\r\nINCR k\r\nEXEC\r\nMULTI\r\nFOO\r\nEXEC\r\nCLIENT FOO\r\n" +
		"SET h 1\r\nGETDEL h\r\nGETEX no\r\nSET h 1 GET\r\nGETSET h 2\r\nCOPY h i\r\nOBJECT ENCODING h\r\nOBJECT ENCODING no\r\nCLIENT SETNAME\r\nECHO the-end\r\n")
	raw.ReadUntil("the-end\r\n")
	waittest.Until(t, "the key expires", func() bool { return allInfo(t, c)["expired_keys"] == "1" })
	info := allInfo(t, c)
	for field, want := range map[string]string{
		"keyspace_hits": "14", "keyspace_misses": "9", "expired_keys": "1",
		"total_error_replies":      "13",
		"errorstat_ERR":            "count=10",
		"errorstat_WRONGTYPE":      "count=1",
		"errorstat_NOGROUP":        "count=1",
		"errorstat_EXECABORT":      "count=1",
		"cmdstat_get":              "calls=3,rejected_calls=1,failed_calls=0",
		"cmdstat_set":              "calls=4,rejected_calls=0,failed_calls=0",
		"cmdstat_xadd":             "calls=4,rejected_calls=1,failed_calls=3",
		"cmdstat_select":           "calls=1,rejected_calls=0,failed_calls=1",
		"cmdstat_incr":             "calls=1,rejected_calls=0,failed_calls=1",
		"cmdstat_exec":             "calls=2,rejected_calls=0,failed_calls=1",
		"cmdstat_xreadgroup":       "calls=1,rejected_calls=0,failed_calls=1",
		"cmdstat_client|setname":   "calls=0,rejected_calls=1,failed_calls=0",
		"cmdstat_client":           "", // an unknown subcommand is not counted for its command
		"unexpected_error_replies": "0",
	} {
		got := regexp.MustCompile(`usec=\d+,usec_per_call=\d+\.\d\d,`).ReplaceAllString(info[field], "")
		if got != want {
			t.Errorf("%s is %s, want %s", field, got, want)
		}
	}
	node.MustDo(t, c, "CONFIG", "RESETSTAT")
	info = allInfo(t, c)
	for _, field := range []string{"keyspace_hits", "keyspace_misses", "expired_keys", "total_error_replies"} {
		if info[field] != "0" {
			t.Errorf("%s is %s after CONFIG RESETSTAT", field, info[field])
		}
	}
	if info["cmdstat_get"]+info["errorstat_ERR"] != "" {
		t.Errorf("left after CONFIG RESETSTAT: %s %s", info["cmdstat_get"], info["errorstat_ERR"])
	}
}

// allInfo returns the fields of INFO everything.
func allInfo(t *testing.T, c goredis.Client) map[string]string {
	t.Helper()
	sections, err := c.InfoMap(t.Context(), "everything").Result()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for _, fields := range sections {
		maps.Copy(all, fields)
	}
	return all
}

// The fields that describe the current state are correct.
func TestInfoOfThePresentState(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := p.Client()
		node.MustDo(t, c, "XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
		for _, send := range []string{
			"XREAD BLOCK 0 STREAMS a $", "XREAD BLOCK 60000 STREAMS a $", "XREADGROUP GROUP g c BLOCK 60000 STREAMS s >",
			"WATCH x y", "WATCH x", "SUBSCRIBE c d", "PSUBSCRIBE e*", "SSUBSCRIBE f",
		} {
			node.DialRaw(t, p.Addr).Send(send + "\r\n")
		}
		want := map[string]string{
			"connected_clients": "9", "blocked_clients": "3", "clients_in_timeout_table": "2", "total_blocking_keys": "2", "total_blocking_keys_on_nokey": "1",
			"watching_clients": "2", "total_watched_keys": "3", "pubsub_clients": "3", "pubsub_channels": "2", "pubsub_patterns": "1", "pubsubshard_channels": "1",
			"maxclients": "10000", "process_id": strconv.Itoa(p.Pid()), "role": "master", "loading": "0", "aof_enabled": "1",
			"db0": "keys=1,expires=0,avg_ttl=0,subexpiry=0",
		}
		waittest.Until(t, fmt.Sprint("all of ", want), func() bool {
			info := allInfo(t, c)
			return !slices.ContainsFunc(slices.Collect(maps.Keys(want)), func(field string) bool { return info[field] != want[field] })
		})
	})
}

// INFO of an empty node contains no value that would trigger an alert.
func TestInfoOfAnEmptyNode(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	node.MustDo(t, c, "SET", "k", "v", "PX", "100000")
	node.MustDo(t, c, "SET", "l", "v", "PX", "300000")
	info := allInfo(t, c)
	if ratio, err := strconv.ParseFloat(info["mem_fragmentation_ratio"], 64); err != nil || ratio < 1 {
		t.Errorf("mem_fragmentation_ratio %s is that of a machine that swaps", info["mem_fragmentation_ratio"])
	}
	if n := number(t, info, "aof_current_size"); n == 0 || n > 64<<10 {
		t.Errorf("aof_current_size is %d", n)
	}
	var ttl int
	if _, err := fmt.Sscanf(info["db0"], "keys=2,expires=2,avg_ttl=%d,", &ttl); err != nil || ttl < 1 || ttl > 200_000 {
		t.Errorf("db0: %s", info["db0"])
	}
	if words := strings.Fields(info["os"]); runtime.GOOS == "linux" && len(words) != 3 {
		t.Errorf("os: %s has no kernel", info["os"])
	}
}

// Counters increase, and rates reflect the current traffic.
func TestInfoRises(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := p.Client()
		before := allInfo(t, c)
		stop := time.Now().Add(waittest.Patience)
		for ops := int64(0); ops < 10; {
			if time.Now().After(stop) {
				t.Fatal("instantaneous_ops_per_sec does not rise")
			}
			for range 50 {
				node.MustDo(t, c, "SET", "k", strings.Repeat("x", 1000))
			}
			ops = number(t, allInfo(t, c), "instantaneous_ops_per_sec")
		}
		after := allInfo(t, c)
		for _, field := range []string{
			"total_commands_processed", "total_net_input_bytes", "total_net_output_bytes", "total_reads_processed", "total_writes_processed",
			"eventloop_cycles", "rdb_changes_since_last_save", "master_repl_offset", "server_time_usec",
		} {
			if number(t, after, field) <= number(t, before, field) {
				t.Errorf("%s was %s and is %s", field, before[field], after[field])
			}
		}
		for _, field := range []string{"used_memory", "used_memory_rss", "used_memory_peak", "total_system_memory", "allocator_active", "aof_current_size"} {
			if number(t, after, field) < 10<<10 {
				t.Errorf("%s is %s", field, after[field])
			}
		}
		if kbps, err := strconv.ParseFloat(after["instantaneous_input_kbps"], 64); err != nil || kbps <= 0 {
			t.Errorf("instantaneous_input_kbps is %s", after["instantaneous_input_kbps"])
		}
		if number(t, after, "used_memory_peak") < number(t, after, "used_memory") {
			t.Errorf("peak %s below %s", after["used_memory_peak"], after["used_memory"])
		}
		if usec := regexp.MustCompile(`usec=(\d+),`).FindStringSubmatch(after["cmdstat_set"]); usec == nil || usec[1] == "0" {
			t.Errorf("cmdstat_set: %s", after["cmdstat_set"])
		}
	})
}

func number(t *testing.T, info map[string]string, field string) int64 {
	t.Helper()
	n, err := strconv.ParseInt(info[field], 10, 64)
	if err != nil {
		t.Errorf("%s: %v", field, err)
	}
	return n
}
