package main

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/internal/ports"
)

// kind is a kind of server that can be measured.
type kind string

const (
	millrace          kind = "millrace"
	millraceAlone     kind = "millrace-1"          // with one partition, to compare with a Millrace of several
	millraceInMemory  kind = "millrace-in-memory"  // to compare with a Millrace that keeps old entries on disk
	millraceNoArchive kind = "millrace-no-archive" // to compare with a Millrace that has backup-log
	kvrocks           kind = "kvrocks"
	redis             kind = "redis"
	jetstream         kind = "jetstream"
	jetstreamSynced   kind = "jetstream-synced"
	redisPort         kind = "redis-port" // a Millrace used through RESP, to compare with its API
	echo              kind = "echo"       // see echo.go
	bare              kind = "bare"       // see bare.go
)

// fsync says when a server syncs the changes that it acknowledges.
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
	tls  string // address for TLS; "": none
	api  string // address of the API; "": none
	dir  string
	args []string
	cmd  *exec.Cmd
	out  bytes.Buffer
	done chan struct{}
	// members are all nodes of the server's cluster, the server itself among them; nil for a server
	// on its own.
	members []*server
}

// readyWithin is how long a server may take until it answers: it may have to read a log of millions
// of entries.
const readyWithin = 5 * time.Minute

// start starts a server with an empty folder, on a free port. partitions is the number of
// partitions of a Millrace, 0 for one. more are further arguments of its command line.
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

// arguments returns the command line of a server with its data folder and its mode.
func (b *bench) arguments(k kind, mode fsync, addr, dir string) []string {
	host, port, _ := net.SplitHostPort(addr) // it comes from ports.Addr, so it is valid
	switch k {
	case redis:
		args := []string{b.redis, "--bind", host, "--port", port, "--dir", dir, "--save", "", "--daemonize", "no"}
		if mode == never {
			return append(args, "--appendonly", "no")
		}
		return append(args, "--appendonly", "yes", "--appendfsync", string(mode))
	case kvrocks:
		sync := map[bool]string{true: "yes", false: "no"}[mode == always]
		return []string{b.kvrocks, "--bind", host, "--port", port, "--dir", dir, "--log-dir", dir, "--rocksdb.write_options.sync", sync}
	case jetstream, jetstreamSynced:
		return []string{b.nats, "-c", filepath.Join(dir, "nats.conf")}
	case echo:
		return []string{b.itself, "-echo", addr}
	case bare:
		if mode == always {
			addr += "," + filepath.Join(dir, "log")
		}
		return []string{b.itself, "-bare", addr}
	}
	args := []string{b.millrace, "serve", "--addr", addr, "--dir", dir, "--fsync", string(mode), "--log-level", "error"}
	return append(args, b.profiles...)
}

func (s *server) isNATS() bool { return s.kind == jetstream || s.kind == jetstreamSynced }

func (s *server) speaksRedis() bool { return !s.isNATS() && s.kind != echo && s.kind != bare }

// run starts the process and waits until it answers.
func (s *server) run() error {
	s.cmd = exec.Command(s.args[0], s.args[1:]...)
	s.cmd.Stdout, s.cmd.Stderr = &s.out, &s.out
	// The kernel ends the server if the bench is killed.
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := s.cmd.Start(); err != nil {
		return err
	}
	s.done = make(chan struct{})
	go func(done chan struct{}, cmd *exec.Cmd) {
		_ = cmd.Wait() // its output says how it ended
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
		if s.answers() {
			return nil
		}
	}
	return fmt.Errorf("%s does not answer after %v", s.kind, readyWithin)
}

// answers reports whether the server takes commands.
func (s *server) answers() bool {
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

// kill ends the process as a crash would.
func (s *server) kill() {
	_ = s.cmd.Process.Kill() // it may have ended
	<-s.done
}

// stop ends the process and removes its data.
func (s *server) stop() {
	s.end()
	_ = errors.Join(os.RemoveAll(s.dir), os.RemoveAll(s.place())) // if this fails, the bench removes the folders at its end
}

// end has the process stop, and leaves its folder.
func (s *server) end() {
	_ = s.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-s.done:
	case <-time.After(30 * time.Second):
		s.kill()
	}
}

// rss returns the resident memory of the process, in bytes.
func (s *server) rss() (float64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.cmd.Process.Pid))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(status)) {
		if rest, ok := strings.CutPrefix(line, "VmRSS:"); ok {
			kb, err := strconv.ParseFloat(strings.Fields(rest)[0], 64)
			return kb * 1024, err
		}
	}
	return 0, errors.New("no VmRSS in /proc")
}

// do sends one command on a connection of its own.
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

// forget deletes a key, if the server has keys.
func (s *server) forget(key string) (err error) {
	if s.speaksRedis() {
		_, err = s.do("DEL", key)
	}
	return err
}

// info returns a number in the reply of INFO.
func (s *server) info(field string) (int64, error) {
	text, err := s.infoText(field)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(text, 10, 64)
}

// infoText returns a field in the reply of INFO.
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
