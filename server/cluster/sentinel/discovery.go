package sentinel

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/release"
	"github.com/millrace-io/millrace/resp/wire"
)

// byName returns a subcommand whose argument is the master name.
func byName(run func(*session, *View) error) command {
	return command{minArgs: 1, maxArgs: 1, run: func(s *session, args []string) error {
		if args[0] != s.srv.o.Name {
			return errNoSuchMaster
		}
		return run(s, s.view)
	}}
}

func (s *session) masterAddr(args []string) error {
	if args[0] == s.srv.o.Name {
		s.appendList(s.address(s.view.Master, asMaster))
	} else {
		s.out = wire.AppendNullArray(s.out, s.proto)
	}
	return nil
}

func (s *session) masters([]string) error {
	s.out = wire.AppendArray(s.out, 1)
	return s.master(s.view)
}

func (s *session) master(v *View) error {
	flags := "master"
	if v.Down {
		flags = "s_down,master"
	}
	s.appendInstance(v.Master, asMaster, []string{"flags", flags},
		"info-refresh", "0",
		"role-reported", "master",
		"role-reported-time", "0",
		"config-epoch", strconv.FormatUint(v.Epoch, 10),
		"num-slaves", strconv.Itoa(len(v.Replicas)),
		"num-other-sentinels", strconv.Itoa(len(v.Sentinels)),
		"quorum", strconv.Itoa((len(v.Sentinels)+1)/2+1),
		"failover-timeout", strconv.FormatInt(resignWithin.Milliseconds(), 10),
		"parallel-syncs", "1")
	return nil
}

func (s *session) replicas(v *View) error { return s.listReplicas(v, "flags", "slave") }

// slaves answers the older name of the subcommand, which Predis uses. By default Predis reads from a
// replica, and fails because every node replies "master" to ROLE. It takes the fifth field for the
// flags, so an extra field there makes it read from the master. Other clients find them by name.
func (s *session) slaves(v *View) error {
	return s.listReplicas(v, "positional-flags", "slave,disconnected", "flags", "slave")
}

func (s *session) listReplicas(v *View, flags ...string) error {
	host, port := s.address(v.Master, asMaster)
	s.out = wire.AppendArray(s.out, len(v.Replicas))
	for _, node := range v.Replicas {
		s.appendInstance(node, asReplica, flags,
			"info-refresh", "0",
			"role-reported", "slave",
			"role-reported-time", "0",
			"master-link-down-time", "0",
			"master-link-status", "ok",
			"master-host", host,
			"master-port", port,
			"slave-priority", "100",
			"slave-repl-offset", "0",
			"replica-announced", "1")
	}
	return nil
}

func (s *session) sentinels(v *View) error {
	s.out = wire.AppendArray(s.out, len(v.Sentinels))
	for _, node := range v.Sentinels {
		flags := "sentinel"
		if !v.usable(node) {
			flags = "s_down,sentinel"
		}
		s.appendInstance(node, asSentinel, []string{"flags", flags}, "last-hello-message", "0", "voted-leader", "?", "voted-leader-epoch", "0")
	}
	return nil
}

// usable reports whether a node is announced as a working master or replica.
func (v *View) usable(node Instance) bool {
	return node == v.Master && !v.Down || slices.Contains(v.Replicas, node)
}

// appendInstance appends a map with the fields of all roles, followed by the given names and values. Fields that describe the
// internals of Redis are constant.
func (s *session) appendInstance(node Instance, as role, flags []string, more ...string) {
	host, port := s.address(node, as)
	fields := slices.Concat([]string{
		"name", s.instanceName(node, as),
		"ip", host,
		"port", port,
		"runid", runID(node),
	}, flags, []string{
		"link-pending-commands", "0",
		"link-refcount", "1",
		"last-ping-sent", "0",
		"last-ok-ping-reply", "0",
		"last-ping-reply", "0",
		"down-after-milliseconds", strconv.FormatInt(s.srv.o.DownAfter.Milliseconds(), 10),
	}, more)
	s.out = wire.AppendMap(s.out, s.proto, len(fields)/2)
	s.appendStrings(fields...)
}

func (s *session) instanceName(node Instance, as role) string {
	switch as {
	case asMaster:
		return s.srv.o.Name
	case asReplica:
		return net.JoinHostPort(s.address(node, as))
	}
	return runID(node)
}

// runID pads a node's ID to the length of a Redis run ID.
func runID(node Instance) string { return fmt.Sprintf("%040x", node.ID) }

func (s *session) myID([]string) error {
	s.appendStrings(runID(s.srv.o.Self))
	return nil
}

func (s *session) checkQuorum(v *View) error {
	if v.NoMaster != "" {
		return fmt.Errorf("NOQUORUM %s", v.NoMaster)
	}
	usable := len(v.Replicas)
	if !v.Down {
		usable++
	}
	s.out = wire.AppendSimple(s.out, fmt.Sprintf("OK %d usable Sentinels. Quorum and failover authorization can be reached", usable))
	return nil
}

func (s *session) role([]string) error {
	s.out = wire.AppendArray(s.out, 2)
	s.appendStrings("sentinel")
	s.appendList(s.srv.o.Name)
	return nil
}

func (s *session) info(args []string) error {
	_, port := s.address(s.srv.o.Self, asSentinel)
	var sections []string
	add := func(title string, lines ...string) {
		selects := func(arg string) bool {
			return slices.Contains([]string{strings.ToLower(title), "all", "default", "everything"}, strings.ToLower(arg))
		}
		if len(args) == 0 || slices.ContainsFunc(args, selects) {
			sections = append(sections, "# "+title+"\r\n"+strings.Join(lines, "\r\n")+"\r\n")
		}
	}
	add("Server", "redis_version:"+s.srv.o.RedisVersion, "millrace_version:"+release.Version, "redis_mode:sentinel", "run_id:"+runID(s.srv.o.Self),
		"tcp_port:"+port, fmt.Sprint("uptime_in_seconds:", int(time.Since(s.srv.started).Seconds())))
	add("Clients", fmt.Sprint("connected_clients:", s.srv.clients()), fmt.Sprint("maxclients:", s.srv.access.MaxClients))
	add("Sentinel", s.sentinelInfo(s.view)...)
	s.appendStrings(strings.Join(sections, "\r\n")) // Redis Sentinel sends a bulk string in RESP3 too
	return nil
}

func (s *session) sentinelInfo(v *View) []string {
	constant := []string{
		"sentinel_tilt:0", "sentinel_tilt_since_seconds:-1", "sentinel_total_tilt:0", "sentinel_running_scripts:0",
		"sentinel_scripts_queue_length:0", "sentinel_simulate_failure_flags:0",
	}
	if v.NoMaster != "" {
		return append([]string{"sentinel_masters:0"}, constant...)
	}
	status := "ok"
	if v.Down {
		status = "sdown"
	}
	host, port := s.address(v.Master, asMaster)
	master := fmt.Sprintf("master0:name=%s,status=%s,address=%s:%s,slaves=%d,sentinels=%d",
		s.srv.o.Name, status, host, port, len(v.Replicas), len(v.Sentinels)+1)
	return slices.Concat([]string{"sentinel_masters:1"}, constant, []string{master})
}
