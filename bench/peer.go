//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/internal/testing/ports"
)

// kind is a kind of server that can be measured.
type kind string

const (
	millrace             kind = "millrace"
	millraceOnePartition kind = "millrace-1"          // single-partition baseline
	millraceInMemory     kind = "millrace-in-memory"  // baseline without tiered storage
	millraceNoArchive    kind = "millrace-no-archive" // baseline without backup-log
	released             kind = "release"             // the earlier version of Millrace that -release names
	kvrocks              kind = "kvrocks"
	etcd                 kind = "etcd"
	postgres             kind = "postgres"
	redis                kind = "redis"
	valkey               kind = "valkey"          // runs in every case that has redis as a peer
	redisInMemory        kind = "redis-in-memory" // Redis without persistence, whatever the mode of the case
	jetstream            kind = "jetstream"
	jetstreamSynced      kind = "jetstream-synced"
	redisPort            kind = "redis-port" // Millrace accessed over RESP, the baseline for its API
	echo                 kind = "echo"       // gRPC service that stores nothing
	bare                 kind = "bare"       // no-op server that replies +OK
)

// fsync is the durability mode: when a server syncs the writes that it acknowledges.
type fsync string

const (
	always   fsync = "always"
	everysec fsync = "everysec"
	never    fsync = "no"
)

// server is a process under measurement.
type server struct {
	kind kind
	addr string
	tls  string // TLS address; "" if disabled
	api  string // API address; "" if disabled
	dir  string
	args []string
	cmd  *exec.Cmd
	out  bytes.Buffer
	done chan struct{}
	// members lists all nodes of the cluster, including this one. It is nil for a standalone node.
	members []*server
}

// readyWithin is the maximum startup time of a server, which may have to replay millions of log entries.
const readyWithin = 5 * time.Minute

// start starts a server on a free port with an empty data directory. partitions is Millrace's partition count, or 0 for one. more
// holds extra command-line arguments.
func (b *bench) start(k kind, mode fsync, partitions int, more ...string) (*server, error) {
	dir, err := os.MkdirTemp(b.dir, string(k)+"-")
	if err != nil {
		return nil, err
	}
	addr, err := ports.Addr()
	if err != nil {
		return nil, err
	}
	s := &server{kind: k, addr: addr, dir: dir, args: append(b.arguments(k, mode, addr, dir), more...)}
	if k == millrace && partitions > 0 {
		s.args = append(s.args, "--partitions", strconv.Itoa(partitions))
	}
	if s.isNATS() {
		if err := writeConf(dir, addr, k); err != nil {
			return nil, err
		}
	}
	return s, s.run()
}

// arguments returns the command line for a server with the given data directory and mode.
func (b *bench) arguments(k kind, mode fsync, addr, dir string) []string {
	host, port, _ := net.SplitHostPort(addr) // it comes from ports.Addr, so it is valid
	switch k {
	case redis, valkey, redisInMemory:
		args := []string{b.program(k), "--bind", host, "--port", port, "--dir", dir, "--save", "", "--daemonize", "no"}
		if mode == never || k == redisInMemory {
			return append(args, "--appendonly", "no")
		}
		return append(args, "--appendonly", "yes", "--appendfsync", string(mode))
	case kvrocks:
		return []string{b.kvrocks, "--bind", host, "--port", port, "--dir", dir, "--log-dir", dir, "--rocksdb.write_options.sync", kvrocksSync(mode)}
	case jetstream, jetstreamSynced:
		return []string{b.nats, "-c", filepath.Join(dir, "nats.conf")}
	case echo:
		return []string{b.executable, "-echo", addr}
	case bare:
		if mode == always {
			addr += "," + filepath.Join(dir, "log")
		}
		return []string{b.executable, "-bare", addr}
	}
	args := []string{b.millrace, "serve", "--addr", addr, "--dir", dir, "--fsync", string(mode), "--log-level", "error", "--enable-debug-command", "local"}
	switch k {
	case released:
		args[0] = b.release
		return args
	case millraceInMemory:
		args = append(args, "--stream-memory", "all")
	}
	return append(args, b.profiles...)
}

// kvrocksSync returns the value of rocksdb.write_options.sync that matches a mode.
func kvrocksSync(mode fsync) string {
	if mode == always {
		return "yes"
	}
	return "no"
}

func (s *server) isNATS() bool { return s.kind == jetstream || s.kind == jetstreamSynced }

func (s *server) speaksRedis() bool {
	return !s.isNATS() && !slices.Contains([]kind{echo, bare, etcd, rabbitmq, epmd, postgres}, s.kind)
}

// run starts the process and waits until it is ready.
func (s *server) run() error { return s.runWith((*exec.Cmd).Start) }

// runWith is like run with another way to start the process.
func (s *server) runWith(start func(*exec.Cmd) error) error {
	s.cmd = exec.Command(s.args[0], s.args[1:]...)
	s.cmd.Stdout, s.cmd.Stderr = &s.out, &s.out
	// The kernel kills the server if the benchmark is killed.
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := start(s.cmd); err != nil {
		return err
	}
	s.done = make(chan struct{})
	go func(done chan struct{}, cmd *exec.Cmd) {
		_ = cmd.Wait() // its output shows why it exited
		close(done)
	}(s.done, s.cmd)
	return s.awaitReady()
}

func (s *server) awaitReady() error {
	for deadline := time.Now().Add(readyWithin); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		select {
		case <-s.done:
			return fmt.Errorf("%s ended at once: %s", s.kind, &s.out)
		default:
		}
		if s.isReady() {
			return nil
		}
	}
	return fmt.Errorf("%s does not answer after %v", s.kind, readyWithin)
}

// isReady reports whether the server accepts commands.
func (s *server) isReady() bool {
	if s.kind == postgres {
		return s.postgresIsReady()
	}
	c, err := load.Dial(s.addr)
	if err != nil {
		return false
	}
	defer c.Close()
	if !s.speaksRedis() {
		return true
	}
	_, err = c.Do("PING")
	return err == nil
}

// kill kills the process, simulating a crash.
func (s *server) kill() {
	_ = s.cmd.Process.Kill() // it may have exited already
	<-s.done
}

// stop shuts the process down and removes its data.
func (s *server) stop() {
	s.shutDown()
	_ = errors.Join(os.RemoveAll(s.dir), os.RemoveAll(s.archiveDir())) // leftovers are removed when the benchmark exits
}

// shutDown stops the process gracefully and keeps its data directory.
func (s *server) shutDown() {
	_ = s.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-s.done:
	case <-time.After(30 * time.Second):
		s.kill()
	}
}

// rss returns the resident memory of the process, in bytes.
func (s *server) rss() (float64, error) {
	kb, err := s.procValue("status", "VmRSS")
	return kb * 1024, err
}

// procValue returns a numeric field of one of the process's files in /proc.
func (s *server) procValue(file, field string) (float64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", s.cmd.Process.Pid, file))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, field+":"); ok {
			return strconv.ParseFloat(strings.Fields(rest)[0], 64)
		}
	}
	return 0, fmt.Errorf("no %s in /proc", field)
}

// do sends one command on a new connection.
func (s *server) do(args ...string) (load.Reply, error) {
	c, err := load.Dial(s.addr)
	if err != nil {
		return load.Reply{}, err
	}
	defer c.Close()
	r, err := c.Do(args...)
	if err != nil {
		return r, fmt.Errorf("%s: %s: %w", s.kind, args[0], err)
	}
	return r, nil
}

// deleteKey deletes a key if the server speaks the Redis protocol.
func (s *server) deleteKey(key string) (err error) {
	if s.speaksRedis() {
		_, err = s.do("DEL", key)
	}
	return err
}

// info returns an integer field of INFO.
func (s *server) info(field string) (int64, error) {
	text, err := s.infoText(field)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(text, 10, 64)
}

// infoText returns a field of INFO.
func (s *server) infoText(field string) (string, error) {
	r, err := s.do("INFO", "everything")
	if err != nil {
		return "", err
	}
	for line := range strings.SplitSeq(r.Text, "\r\n") {
		if value, ok := strings.CutPrefix(line, field+":"); ok {
			return value, nil
		}
	}
	return "", fmt.Errorf("%s: INFO has no field %s", s.kind, field)
}
