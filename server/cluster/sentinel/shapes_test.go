package sentinel_test

import (
	"flag"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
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
		{`\$positional-flags \S+ `, ""},  // see TestReplicasAreDisconnectedOnlyForPredis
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
	program := redistest.Program(t)
	host, port, _ := net.SplitHostPort(redistest.Serve(t, program, "--repl-diskless-sync-delay", "0"))
	dial := func(addr string) client {
		nc, err := net.Dial("tcp", addr)
		must.OK(t, err)
		return newClient(t, nc)
	}
	replica := dial(redistest.Serve(t, program, "--replicaof", host, port))
	await := func(c client, request, text string) {
		waittest.Until(t, request+" shows "+text, func() bool { return strings.Contains(c.do(request), text) })
	}
	await(replica, "INFO replication", "master_link_status:up")
	monitor := "sentinel monitor mymaster " + host + " " + port + " 2"
	redistest.ServeConfig(t, program, monitor, "--sentinel")
	addr, _ := redistest.ServeConfig(t, program, monitor, "--sentinel")
	c := dial(addr)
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
