package clients

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestRedisCLI(t *testing.T) {
	t.Parallel()
	suite.Tool(t, "redis-cli")
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		for _, args := range [][]string{nil, {"-3"}} {
			got := node.RedisTool(t, p, "FLUSHALL\nXADD k 1-1 f \"a b\"\nXLEN k\nXADD k 1-1 f v\nXRANGE k - +\nSELECT 1\nXLEN k\n", "redis-cli", args...)
			for _, want := range []string{"OK\n1-1\n1\n", "ERR The ID specified in XADD is equal or smaller", "1-1\nf\na b\n", "\nOK\n0\n"} {
				if !strings.Contains(got, want) {
					t.Errorf("redis-cli %v: no %q in\n%s", args, want, got)
				}
			}
		}
	})
}

func TestRedisCLIPipe(t *testing.T) {
	t.Parallel()
	suite.Tool(t, "redis-cli")
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		const n = 20000
		var input bytes.Buffer
		for i := range n {
			input.WriteString(node.Encode("XADD", "k", "MAXLEN", "~", "1000", fmt.Sprint(i+1, "-1"), "f", "v"))
		}
		input.WriteString(node.Encode("XADD", "k", "1-1", "f", "v")) // the ID exists already, so this one fails
		host, port, _ := net.SplitHostPort(p.Addr)
		cmd := exec.CommandContext(t.Context(), suite.Tool(t, "redis-cli"), "-h", host, "-p", port, "--pipe")
		cmd.Stdin = &input
		out, _ := cmd.CombinedOutput() // the exit code is non-zero because of the error
		if want := fmt.Sprintf("errors: 1, replies: %d", n+1); !strings.Contains(string(out), want) {
			t.Errorf("no %q in\n%s", want, out)
		}
		if got := p.Client().XLen(t.Context(), "k").Val(); got < 1000 || got > 1100 {
			t.Errorf("%d entries are left of MAXLEN ~ 1000", got)
		}
	})
}

func TestRedisCLIBigKeys(t *testing.T) {
	t.Parallel()
	suite.Tool(t, "redis-cli")
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	for i := range 30 {
		node.MustDo(t, c, "XADD", fmt.Sprint("k", i), "*", "f", "v")
	}
	node.MustDo(t, c, "XADD", "k7", "*", "f", "v")
	got := node.RedisTool(t, p, "", "redis-cli", "--bigkeys")
	for _, want := range []string{"Sampled 30 keys in the keyspace", `Biggest stream found '"k7"' has 2 entries`} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
	if got := node.RedisTool(t, p, "", "redis-cli", "--scan", "--pattern", "k1?"); len(strings.Fields(got)) != 10 {
		t.Errorf("--scan: %s", got)
	}
	p.MustStop()
}

func TestRedisCLILatency(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	got := node.RedisTool(t, p, "", "redis-cli", "--latency", "--raw", "-i", "0.2")
	if !regexp.MustCompile(`^\d+ \d+ [\d.]+ \d+\s*$`).MatchString(got) {
		t.Errorf("--latency says %q", got)
	}
	p.MustStop()
}

// --stat runs until it is killed, and needs an extra option to write to a pipe.
func TestRedisCLIStat(t *testing.T) {
	t.Parallel()
	path, unbuffered := suite.Tool(t, "redis-cli"), suite.Tool(t, "stdbuf")
	p := node.NewServer(t, t.TempDir())
	node.MustDo(t, p.Client(), "XADD", "k", "*", "f", "v")
	host, port, err := net.SplitHostPort(p.Addr)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, unbuffered, "-oL", path, "-h", host, "-p", port, "--stat", "-i", "0.05")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	// keys, memory, clients, blocked, requests (+), connections
	line := regexp.MustCompile(`^1\s+[\d.]+[BKMG]\s+\d+\s+0\s+\d+ \(\+\d+\)\s+\d+\s*$`)
	found, all := false, ""
	for lines := bufio.NewScanner(out); !found && lines.Scan(); {
		found = line.MatchString(lines.Text())
		all += lines.Text() + "\n"
	}
	cancel()
	_ = cmd.Wait() // it was killed
	if !found {
		t.Errorf("--stat says\n%s", all)
	}
	p.MustStop()
}
