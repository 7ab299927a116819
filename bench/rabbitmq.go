//go:build linux

package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sync/errgroup"

	"github.com/millrace-io/millrace/internal/testing/ports"
)

const (
	rabbitmq kind = "rabbitmq"
	epmd     kind = "epmd" // Erlang's name server, through which RabbitMQ's nodes find each other
)

// findRabbitMQ returns the path of rabbitmq-server, or "" unless its version is 4 or later.
func findRabbitMQ() string {
	program := findProgram("rabbitmq-server")
	if program == "" {
		return ""
	}
	major, _, _ := strings.Cut(rabbitVersion(program), ".")
	if n, err := strconv.Atoi(major); err != nil || n < 4 {
		fmt.Fprintf(os.Stderr, "%s is older than RabbitMQ 4, or is the wrapper of a system service\n", program)
		return ""
	}
	return program
}

// rabbitVersion returns the version in the name of an installation's core plugin, or "". It must not
// run the program: rabbitmq-server ignores --version, and starts a node on the default ports.
func rabbitVersion(program string) string {
	script, err := filepath.EvalSymlinks(program)
	if err != nil {
		return ""
	}
	plugins, _ := os.ReadDir(filepath.Join(filepath.Dir(script), "..", "plugins")) // a wrapper has none
	core := regexp.MustCompile(`^rabbit-(\d+\.\d+\.\d+)`)
	for _, p := range plugins {
		if m := core.FindStringSubmatch(p.Name()); m != nil {
			return m[1]
		}
	}
	return ""
}

// rabbitCluster starts a RabbitMQ cluster and returns its first node.
func (b *bench) rabbitCluster(nodes int) (*server, error) {
	if err := b.startEpmd(); err != nil {
		return nil, err
	}
	members := make([]*server, nodes)
	for i := range members {
		members[i] = &server{kind: rabbitmq, members: members}
		if err := b.configureRabbit(members[i], i); err != nil {
			return nil, err
		}
	}
	b.clusters[rabbitmq] = members[0]
	var started errgroup.Group
	for _, s := range members {
		started.Go(s.run) // a node opens its port only after it has found its peers
	}
	return members[0], started.Wait()
}

// startEpmd runs epmd as a child process. A node would start it as a daemon that outlives the benchmark.
// Its directory is the home of the nodes, and holds their cookie.
func (b *bench) startEpmd() (err error) {
	s := &server{kind: epmd}
	if s.dir, err = os.MkdirTemp(b.dir, "epmd-"); err != nil {
		return err
	}
	if s.addr, err = ports.Addr(); err != nil {
		return err
	}
	// The name of the directory is random.
	if err := os.WriteFile(filepath.Join(s.dir, ".erlang.cookie"), []byte(filepath.Base(s.dir)), 0o400); err != nil {
		return err
	}
	s.args = []string{"epmd", "-address", "127.0.0.1", "-port", portOf(s.addr)}
	s.members = []*server{s}
	b.clusters[epmd] = s
	return s.run()
}

// configureRabbit sets the directory, address and command line of node i.
func (b *bench) configureRabbit(s *server, i int) (err error) {
	if s.dir, err = os.MkdirTemp(b.dir, "rabbitmq-"); err != nil {
		return err
	}
	if s.addr, err = ports.Addr(); err != nil {
		return err
	}
	link, err := ports.Addr()
	if err != nil {
		return err
	}
	config := filepath.Join(s.dir, "rabbitmq.conf")
	s.args = b.erlangCommand(
		"RABBITMQ_NODENAME="+rabbitName(i),
		"RABBITMQ_DIST_PORT="+portOf(link),
		"RABBITMQ_CONFIG_FILE="+config,
		"RABBITMQ_ADVANCED_CONFIG_FILE="+filepath.Join(s.dir, "advanced.config"),
		"RABBITMQ_ENABLED_PLUGINS_FILE="+filepath.Join(s.dir, "plugins"),
		"RABBITMQ_MNESIA_BASE="+s.dir,
		"RABBITMQ_LOG_BASE="+s.dir,
		// The script then replaces itself with the node, so the node is killed with the benchmark.
		"RABBITMQ_ALLOW_INPUT=1",
		b.rabbitmq, "-noinput")
	text := "listeners.tcp.1 = " + s.addr + "\n" +
		"distribution.listener.interface = 127.0.0.1\n" +
		"cluster_formation.peer_discovery_backend = classic_config\n"
	for k := range s.members {
		text += fmt.Sprintf("cluster_formation.classic_config.nodes.%d = %s\n", k+1, rabbitName(k))
	}
	return os.WriteFile(config, []byte(text), 0o600)
}

// erlangCommand prefixes args, which are variables and then a command line, with the environment of every
// RabbitMQ program. The temporary nodes that RabbitMQ starts inherit it.
func (b *bench) erlangCommand(args ...string) []string {
	names := b.clusters[epmd]
	return append([]string{
		"env", "-i", "PATH=" + os.Getenv("PATH"), "LANG=C.UTF-8", "HOME=" + names.dir,
		"ERL_EPMD_ADDRESS=127.0.0.1", "ERL_EPMD_PORT=" + portOf(names.addr),
		"ERL_AFLAGS=-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
		"ERL_CRASH_DUMP=" + filepath.Join(names.dir, "erl_crash.dump"),
		"RABBITMQ_CONF_ENV_FILE=" + filepath.Join(names.dir, "rabbitmq-env.conf"),
	}, args...)
}

// rabbitEval evaluates Erlang expressions on the first node, and returns the result as text.
func (b *bench) rabbitEval(expressions string) (string, error) {
	link, err := ports.Addr()
	if err != nil {
		return "", err
	}
	script, err := filepath.EvalSymlinks(b.rabbitmq)
	if err != nil {
		return "", err
	}
	args := b.erlangCommand("RABBITMQ_CTL_DIST_PORT_MIN="+portOf(link), "RABBITMQ_CTL_DIST_PORT_MAX="+portOf(link),
		filepath.Join(filepath.Dir(script), "rabbitmqctl"), "--node", rabbitName(0), "eval", expressions)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.Output()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return "", fmt.Errorf("rabbitmqctl: %w: %s%s", err, out, exit.Stderr)
	}
	return strings.TrimSpace(string(out)), err
}

// stopRabbitMQ stops the cluster, if there is one. Its idle nodes would take CPU time from later cases.
func (b *bench) stopRabbitMQ() {
	for _, k := range []kind{rabbitmq, epmd} {
		if b.clusters[k] == nil {
			continue
		}
		for _, s := range b.clusters[k].members {
			if s.done != nil {
				s.kill() // a graceful shutdown takes seconds
				s.stop()
			}
		}
		delete(b.clusters, k)
	}
}

func rabbitName(i int) string { return nodeName(i) + "@localhost" }

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr) // it comes from ports.Addr, so it is valid
	return port
}
