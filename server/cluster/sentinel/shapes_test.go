package sentinel_test

import (
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/cluster/sentinel"
)

var update = flag.Bool("update", false, "record the replies of the redis-server in PATH")

// shapesFile has a request and the shape of its reply on each line, recorded from Redis 8.8.
const shapesFile = "testdata/shapes.txt"

// shapeOf replaces the values that differ between servers.
func shapeOf(reply string) string {
	for _, r := range [][2]string{
		{`[0-9a-f]{40}`, "ID"},
		{`([$=])(127\.0\.0\.1|a|b)\b`, "${1}HOST"},
		{`(\$|HOST:|\$id :)[0-9.]+`, "${1}N"},
		{` sentinel_total_tilt:\d+`, ""}, // not in Redis 7
	} {
		reply = regexp.MustCompile(r[0]).ReplaceAllString(reply, r[1])
	}
	return reply
}

// replay sends the requests of shapesFile. It returns the lines that the replies yield, and the differences from the file.
func replay(c client) (lines, differences string) {
	file, err := os.ReadFile(shapesFile)
	must.OK(c.t, err)
	for want := range strings.Lines(string(file)) {
		request, _, _ := strings.Cut(strings.TrimSpace(want), " => ")
		got := request + " => " + shapeOf(c.do(request)) + "\n"
		lines += got
		if got != want {
			differences += "\n got " + got + "want " + want
		}
	}
	return lines, differences
}

func TestRepliesHaveTheRecordedShapes(t *testing.T) {
	if _, differences := replay(serve(t, sentinel.Access{}).dial()); differences != "" {
		t.Error(differences)
	}
}

func TestRedisSentinelHasTheRecordedShapes(t *testing.T) {
	suite.Heavy(t, suite.Gate, "Sentinels take two seconds to discover each other")
	master, _ := startRedis(t, "repl-diskless-sync-delay 0")
	_, replica := startRedis(t, "replicaof 127.0.0.1 "+master)
	await := func(c client, request, text string) {
		waittest.Until(t, request+" shows "+text, func() bool { return strings.Contains(c.do(request), text) })
	}
	await(replica, "INFO replication", "master_link_status:up")
	monitor := "sentinel monitor mymaster 127.0.0.1 " + master + " 2"
	startRedis(t, monitor, "--sentinel")
	_, c := startRedis(t, monitor, "--sentinel")
	await(c, "SENTINEL replicas mymaster", "$master-link-status $ok")
	await(c, "SENTINEL sentinels mymaster", "$flags $sentinel ")
	await(c, "INFO sentinel", "sentinel_tilt:0")

	lines, differences := replay(c)
	if *update {
		must.OK(t, os.WriteFile(shapesFile, []byte(lines), 0o600))
	} else if differences != "" {
		t.Error(differences)
	}
}

// startRedis runs redis-server with a directive until the test ends.
func startRedis(t *testing.T, directive string, args ...string) (port string, _ client) {
	addr := ports.Reserve(t)
	_, port, _ = net.SplitHostPort(addr)
	file := filepath.Join(t.TempDir(), "redis.conf")
	must.OK(t, os.WriteFile(file, fmt.Appendf(nil, "port %s\nbind 127.0.0.1\ndir %q\n%s\n", port, filepath.Dir(file), directive), 0o600))
	redistest.Run(t, addr, redistest.Program(t), append([]string{file}, args...)...)
	nc, err := net.Dial("tcp", addr)
	must.OK(t, err)
	return port, newClient(t, nc)
}
