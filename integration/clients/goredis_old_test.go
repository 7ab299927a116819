//go:build gate

package clients

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Each call in testdata/goredis/calls.txt that works on Redis 7.4 works here, and returns the same
// if its line begins with "=". The releases are on both sides of each limit in package compat.
func TestOldGoRedis(t *testing.T) {
	node.Trial(t)
	reference := os.Getenv("REDIS_74")
	if reference == "" {
		suite.Missing(t, "REDIS_74 names no redis-server of version 7.4")
	}
	standalone, clustered := redistest.Serve(t, reference), serveOneNodeRedisCluster(t, reference)
	proxying := node.NewCluster(t, "--partitions", "4")
	redirecting := node.NewCluster(t, "--routing", "redirect", "--partitions", "1")
	for _, version := range []string{"8.11.5", "9.0.0", "9.0.5", "9.2.1", "9.7.3", "9.11.0", "9.12.0", "9.17.2", "9.18.0", "9.19.0"} {
		t.Run(version, func(t *testing.T) {
			program := buildWithGoRedis(t, version)
			leader := proxying.LeaderOf("s")
			local, remote := proxying.Nodes[leader].Addr, proxying.Nodes[(leader+1)%3].Addr
			for name, c := range map[string]goRedisCase{
				"defaults":        {ours: local},
				"forwarded":       {ours: remote},
				"RESP2":           {ours: remote, options: `"Protocol": 2,`},
				"restricted user": {ours: local, options: `"Username": "app", "Password": "secret",`},
				"no identity":     {ours: local, options: `"DisableIndentity": true,`, legacy: true},
				"work queue":      {ours: remote, queue: true},
				"topic":           {ours: remote, topic: true},
				"cluster client":  {ours: redirecting.Nodes[redirecting.Leader()].Addr, cluster: true},
			} {
				c.program, c.theirs = program, standalone
				c.legacy = c.legacy || strings.HasPrefix(version, "8.") || strings.HasPrefix(version, "9.0.")
				if c.cluster {
					c.theirs = clustered
				}
				t.Run(name, c.compare)
			}
		})
	}
}

func serveOneNodeRedisCluster(t *testing.T, program string) (addr string) {
	_, bus, _ := strings.Cut(ports.Reserve(t), ":")
	addr = redistest.Serve(t, program, "--cluster-enabled", "yes", "--cluster-port", bus, "--cluster-announce-ip", "127.0.0.1")
	c := goredis.Patient(&redis.Options{Addr: addr})
	defer c.Close()
	node.MustDo(t, c, "CLUSTER", "ADDSLOTSRANGE", 0, 16383)
	waittest.Until(t, "Redis Cluster is up", func() bool { return strings.Contains(c.ClusterInfo(t.Context()).Val(), "cluster_state:ok") })
	return addr
}

// buildWithGoRedis builds testdata/goredis in a module of its own.
func buildWithGoRedis(t *testing.T, version string) (program string) {
	const v9 = "github.com/redis/go-redis/v9"
	dir, library := t.TempDir(), v9
	if strings.HasPrefix(version, "8.") {
		library = "github.com/go-redis/redis/v8"
	}
	source := must.Get(os.ReadFile("testdata/goredis/main.go"))(t)
	must.OK(t, os.WriteFile(filepath.Join(dir, "main.go"), bytes.ReplaceAll(source, []byte(v9), []byte(library)), 0o600))
	must.OK(t, os.WriteFile(filepath.Join(dir, "go.mod"), fmt.Appendf(nil, "module calls\ngo 1.27\nrequire %s v%s\n", library, version), 0o600))
	if out, err := exec.Command("go", "-C", dir, "build", "-mod=mod", "-ldflags=-s", "-o", "calls").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return filepath.Join(dir, "calls")
}

// goRedisCase is one configuration of a client and of the stream s.
type goRedisCase struct {
	program      string
	ours, theirs string // addresses
	options      string // members of a JSON object
	cluster      bool
	legacy       bool
	queue, topic bool
}

func (c goRedisCase) compare(t *testing.T) {
	lines := strings.Split(strings.TrimSpace(string(must.Get(os.ReadFile("testdata/goredis/calls.txt"))(t))), "\n")
	for _, mode := range []string{"direct", "pipeline", "multi"} {
		if c.topic && mode == "multi" {
			continue // a transaction cannot span the partitions of a topic
		}
		ours, theirs := c.run(t, c.ours, mode, lines), c.run(t, c.theirs, mode, lines)
		compared := 0
		for i, line := range lines {
			crossSlot := mode == "multi" && !c.cluster && strings.HasPrefix(line[2:], "Function") // it covers all partitions
			if theirs[i].Err != "" || crossSlot {
				continue
			}
			compared++
			if ours[i].Err != "" || line[0] == '=' && ours[i] != theirs[i] {
				t.Errorf("%s %s: got %.200v, Redis returns %.200v", mode, line, ours[i], theirs[i])
			}
		}
		if compared < 20 && !c.cluster { // go-redis 8 cannot parse CLUSTER SLOTS of Redis 7
			t.Errorf("%s: only %d calls work on Redis: %.100v", mode, compared, theirs)
		}
	}
}

func (c goRedisCase) run(t *testing.T, addr, mode string, lines []string) (results []struct{ Value, Err string }) {
	c.reset(t, addr)
	var calls []string
	for _, line := range lines {
		calls = append(calls, line[2:])
	}
	options := fmt.Appendf(nil, `{%s "Addr": %[2]q, "Addrs": [%[2]q], "ReadTimeout": %d}`, c.options, addr, waittest.Patience)
	job := map[string]any{"Options": json.RawMessage(options), "Cluster": c.cluster, "Mode": mode, "Calls": calls}
	var log bytes.Buffer
	cmd := exec.CommandContext(t.Context(), c.program)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(must.Get(json.Marshal(job))(t)), &log
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v\n%s", err, &log)
	}
	must.OK(t, json.Unmarshal(out, &results))
	return results
}

// reset leaves an empty stream with a group, and an entry in the ACL log.
func (c goRedisCase) reset(t *testing.T, addr string) {
	admin := goredis.Patient(&redis.Options{Addr: addr})
	defer admin.Close()
	node.MustDo(t, admin, "DEL", "s")
	node.MustDo(t, admin, "DEL", "fixed")
	node.MustDo(t, admin, "ACL", "SETUSER", "app", "on", ">secret", "~*", "+@stream", "+@transaction", "+ping")
	if admin.Do(t.Context(), "AUTH", "app", "wrong").Err() == nil {
		t.Fatal("a wrong password is accepted")
	}
	if addr == c.ours {
		node.MustDo(t, admin, "CONFIG", "SET", "legacy-client-replies", map[bool]string{true: "yes", false: "no"}[c.legacy])
	}
	if addr == c.ours && c.topic {
		node.MustDo(t, admin, "XQ.TOPIC", "s", "SHARDS", 4, "KEY", "k")
	}
	node.MustDo(t, admin, "XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	if addr == c.ours && c.queue {
		node.MustDo(t, admin, "XQ.SET", "s", "GROUP", "g", "ACKWAIT", 9000000, "FAIRBY", "k")
	}
}
