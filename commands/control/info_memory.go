package control

import (
	"fmt"

	"github.com/millrace-io/millrace/internal/stats"
)

func (it *infoText) memory(f *stats.Node) {
	m := &f.Memory
	it.bytes("used_memory", m.Used)
	it.bytes("used_memory_rss", m.Resident)
	it.bytes("used_memory_peak", m.Peak)
	it.line("used_memory_peak_perc", percent(m.Used, m.Peak))
	it.line("used_memory_overhead", m.Overhead())
	it.line("used_memory_startup", m.Startup)
	it.line("used_memory_dataset", m.Dataset)
	it.line("used_memory_dataset_perc", percent(m.Dataset, m.Used))
	it.line("allocator_allocated", m.Allocated)
	it.line("allocator_active", m.Mapped)
	it.line("allocator_resident", m.Resident)
	it.bytes("total_system_memory", m.Machine)
	it.line("mem_fragmentation_ratio", fmt.Sprintf("%.2f", stats.Ratio(m.Resident, m.Used)))
	it.line("mem_fragmentation_bytes", m.Resident-m.Used)
	it.line("mem_not_counted_for_evict", 0)
	it.line("mem_clients_normal", f.Clients.Bytes)
	it.line("mem_clients_slaves", 0)
	it.line("mem_cluster_links", 0)
	it.line("mem_aof_buffer", f.Total().QueuedBytes)
	it.line("mem_replication_backlog", 0)
	it.line("mem_total_replication_buffers", 0)
	it.line("used_memory_lua", 0)
	it.line("used_memory_scripts", 0)
	it.line("number_of_cached_scripts", f.Scripts.Cached)
	it.line("number_of_functions", f.Scripts.Functions)
	it.bytes("maxmemory", m.Limit)
	it.line("maxmemory_policy", "noeviction")
	it.line("mem_allocator", "go")
	it.line("active_defrag_running", 0)
	it.line("lazyfree_pending_objects", 0)
	it.line("lazyfreed_objects", 0)
}

// bytes writes a line with the byte count, and another in human-readable form.
func (it *infoText) bytes(field string, n int64) {
	it.line(field, n)
	it.line(field+"_human", humanBytes(n))
}

func humanBytes(n int64) string {
	units := []string{"B", "K", "M", "G", "T"}
	f, i := float64(n), 0
	for f >= 1024 && i < len(units)-1 {
		f /= 1024
		i++
	}
	if i == 0 {
		return fmt.Sprintf("%dB", n)
	}
	return fmt.Sprintf("%.2f%s", f, units[i])
}

func percent(part, whole int64) string { return fmt.Sprintf("%.2f%%", 100*stats.Ratio(part, whole)) }
