package cluster

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// A restart keeps the node's process and data, and picks up the binary and the settings that are then on disk.
func TestRestartTakesWhatIsOnDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	program, file := filepath.Join(dir, "millrace"), filepath.Join(dir, "millrace.yaml")
	install := func(settings string) {
		text, err := os.ReadFile(node.Program(t))
		if err == nil {
			err = os.WriteFile(program+".new", text, 0o755)
		}
		if err == nil {
			err = os.Rename(program+".new", program) // as package managers do
		}
		if err == nil {
			err = os.WriteFile(file, []byte(settings), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	install("slowlog-max-len: 7\n")
	started, err := node.Serve(program, filepath.Join(dir, "data"), "--config", file, "--addr", ports.Reserve(t))
	p := node.Own(t, started, err)
	c := p.Client()
	node.MustDo(t, c, "SET", "k", "v")
	id, process := node.InfoField(t, c, "server", "run_id"), node.InfoField(t, c, "server", "process_id")
	install("slowlog-max-len: 8\n")
	node.MustDo(t, c, "MILLRACE", "RESTART")
	node.AwaitRestart(t, c, id)
	if now := node.InfoField(t, c, "server", "process_id"); now != process {
		t.Errorf("process %s became %s", process, now)
	}
	if got, err := c.ConfigGet(t.Context(), "slowlog-max-len").Result(); err != nil || got["slowlog-max-len"] != "8" {
		t.Errorf("%v, %v", got, err)
	}
	if got, err := c.Get(t.Context(), "k").Result(); got != "v" {
		t.Errorf("%q, %v", got, err)
	}
	p.MustStop()
}

func TestRestartFollowsAChangedSymlink(t *testing.T) {
	t.Parallel()
	link := filepath.Join(t.TempDir(), "millrace")
	if err := os.Symlink(node.Program(t), link); err != nil {
		t.Fatal(err)
	}
	started, err := node.Serve(link, t.TempDir(), "--addr", ports.Reserve(t))
	c := node.Own(t, started, err).Client()
	newer := fmt.Appendf(nil, "#!/bin/sh\nexec '%s' \"$@\" --slowlog-max-len 8\n", node.Program(t))
	if err := errors.Join(os.WriteFile(link+"-newer", newer, 0o755), os.Remove(link), os.Symlink(link+"-newer", link)); err != nil {
		t.Fatal(err)
	}
	id := node.InfoField(t, c, "server", "run_id")
	node.MustDo(t, c, "MILLRACE", "RESTART")
	node.AwaitRestart(t, c, id)
	if got, err := c.ConfigGet(t.Context(), "slowlog-max-len").Result(); got["slowlog-max-len"] != "8" {
		t.Errorf("the old binary runs: %v, %v", got, err)
	}
}

func TestRestartIsRejectedIfTheNodeWouldNotStart(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "starts the program for each case")
	t.Parallel()
	dir := t.TempDir()
	link, file, users := filepath.Join(dir, "millrace"), filepath.Join(dir, "millrace.yaml"), filepath.Join(dir, "users")
	must.OK(t, errors.Join(os.Symlink(node.Program(t), link), os.WriteFile(file, nil, 0o600), os.WriteFile(users, []byte("user a +nonsense"), 0o600)))
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must.OK(t, err)
	defer taken.Close()
	started, err := node.Serve(link, t.TempDir(), "--config", file, "--addr", ports.Reserve(t))
	c := node.Own(t, started, err).Client()
	const older = "#!/bin/sh\necho millrace 0.7.0"
	for _, row := range []struct{ settings, binary, want string }{
		{"fsync: sometimes", "", "fsync"},
		{"aclfile: " + users, "", "nonsense"},
		{"backup-key-file: " + dir + "/missing", "", "missing"},
		{"tls-addr: 127.0.0.1:0\ntls-auth-clients: no\ntls-cert-file: " + users + "\ntls-key-file: " + users, "", "tls-"},
		{"cluster-addr: " + taken.Addr().String(), "", "in use"},
		{"unixsocket: " + dir + "/no/socket", "", "unixsocket"},
		{"", "half a binary", "exec format error"},
		{"", older, "version 0.7.0, but feature level"},
	} {
		must.OK(t, os.WriteFile(file, []byte(row.settings), 0o600))
		if row.binary != "" {
			must.OK(t, os.Remove(link))
			syscall.ForkLock.RLock() // a process that another test forks would keep the file open for writing
			err := os.WriteFile(link, []byte(row.binary), 0o700)
			syscall.ForkLock.RUnlock()
			must.OK(t, err)
		}
		got := fmt.Sprint(c.Do(t.Context(), "MILLRACE", "RESTART").Err())
		if !strings.Contains(got, "would not start again") || !strings.Contains(got, row.want) {
			t.Fatalf("%q: %s", row, got)
		}
	}
	node.MustDo(t, c, "SET", "still", "running")
}

// Any node can restart any other node, unless that would make writes unavailable.
func TestClusterRestartsNodes(t *testing.T) {
	suite.Heavy(t, suite.Gate, "restarts the nodes of a cluster for 10 s or more; see TestChaos")
	t.Parallel()
	file := filepath.Join(t.TempDir(), "millrace.yaml")
	configure := func(secret, alternate string) {
		must.OK(t, os.WriteFile(file, fmt.Appendf(nil, "cluster-secret: %s\ncluster-secret-alternate: %s", secret, alternate), 0o600))
	}
	configure("old", "new")
	c := node.PlanCluster(t, t.TempDir())
	for _, m := range c.Nodes {
		copy(m.Args[slices.Index(m.Args, "--cluster-secret"):], []string{"--config", file})
	}
	c.Form()
	ask := c.Nodes[0].Client()
	c.AwaitStable()
	configure("unknown", "old")
	if got := fmt.Sprint(ask.Do(t.Context(), "MILLRACE", "RESTART").Err()); !strings.Contains(got, "rejects the new cluster-secret") {
		t.Fatalf("with a secret that no other node has: %s", got)
	}
	configure("new", "old")
	for _, m := range c.Nodes[1:] {
		other := m.Client()
		id := node.InfoField(t, other, "server", "run_id")
		c.AwaitStable()
		node.MustDo(t, ask, "MILLRACE", "RESTART", idOf(t, ask, m.Addr))
		node.AwaitRestart(t, other, id)
	}
	c.AwaitStable()
	needed := idOf(t, ask, c.Nodes[1].Addr)
	c.Nodes[2].MustStop()
	waittest.Until(t, "the restart of a node that is needed is refused", func() bool {
		err := ask.Do(t.Context(), "MILLRACE", "RESTART", needed).Err()
		return err != nil && strings.HasPrefix(err.Error(), "ERR restart rejected because writes would be unavailable: ")
	})
	c.Start(2)
	c.AwaitStable()
	c.Stop()
}

// idOf returns the ID of the node with the given client address.
func idOf(t *testing.T, ask goredis.Client, addr string) any {
	t.Helper()
	for _, row := range node.MustDo(t, ask, "MILLRACE", "NODES").([]any) {
		if fields := row.(map[any]any); fields["client-addr"] == addr {
			return fields["id"]
		}
	}
	t.Fatalf("no node at %s", addr)
	return nil
}
