package control

import (
	"fmt"
	"net"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
)

func (it *infoText) server(f *stats.Node) {
	s, p := &f.Server, &f.Process
	up := s.Now.Sub(s.Started)
	_, port, _ := net.SplitHostPort(s.Addr)
	it.line("redis_version", s.RedisVersion)
	it.line("redis_git_sha1", "00000000")
	it.line("redis_git_dirty", 0)
	it.line("redis_build_id", s.RunID[:16])
	it.line("redis_mode", modeOf(s.Redirects))
	it.line("millrace_version", s.Version)
	it.line("millrace_level", s.Level)
	it.line("millrace_knows_level", s.MaxLevel)
	it.line("os", p.System)
	it.line("arch_bits", p.WordBits)
	it.line("multiplexing_api", s.Listener)
	it.line("go_version", p.GoVersion)
	it.line("process_id", p.ID)
	it.line("run_id", s.RunID)
	it.line("tcp_port", port)
	if !s.CertExpires.IsZero() {
		it.line("tls_cert_expires", s.CertExpires.Unix())
	}
	it.line("server_time_usec", s.Now.UnixMicro())
	it.line("uptime_in_seconds", seconds(up))
	it.line("uptime_in_days", int64(up.Hours()/24))
	it.line("hz", 10)
	it.line("configured_hz", 10)
	it.line("executable", p.Executable)
	it.line("process_supervised", "no")
	it.line("monotonic_clock", "Go runtime")
	it.line("lru_clock", s.Now.Unix()&(1<<24-1))
	it.line("config_file", s.ConfigFile)
	it.line("io_threads_active", 0)
}

func (it *infoText) clients(f *stats.Node) {
	c := &f.Clients
	it.line("connected_clients", c.Connected)
	it.line("cluster_connections", 0)
	it.line("maxclients", c.Max)
	it.line("client_recent_max_input_buffer", c.QueryBytesMax)
	it.line("client_recent_max_output_buffer", c.ReplyBytesMax)
	it.line("blocked_clients", c.Blocked)
	it.line("tracking_clients", f.Tracking.Clients)
	it.line("pubsub_clients", f.PubSub.Clients)
	it.line("watching_clients", c.Watching)
	it.line("clients_in_timeout_table", c.BlockedWithDeadline)
	it.line("total_watched_keys", c.WatchedKeys)
	it.line("total_blocking_keys", c.BlockingKeys)
	it.line("total_blocking_keys_on_nokey", c.BlockingKeysOfGroups)
}

func (it *infoText) cpu(f *stats.Node) {
	user, system := microseconds(f.CPU.User), microseconds(f.CPU.System)
	it.line("used_cpu_sys", system)
	it.line("used_cpu_user", user)
	it.line("used_cpu_sys_children", "0.000000")
	it.line("used_cpu_user_children", "0.000000")
	// There is no main thread: all threads do the work.
	it.line("used_cpu_sys_main_thread", system)
	it.line("used_cpu_user_main_thread", user)
}

// seconds returns the whole seconds.
func seconds(d time.Duration) int64 { return int64(d / time.Second) }

// microseconds formats d as seconds with six decimal places.
func microseconds(d time.Duration) string { return fmt.Sprintf("%.6f", d.Seconds()) }
