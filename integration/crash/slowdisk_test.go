//go:build gate

package crash

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

const (
	slowBytes = 50 << 20 // disk throughput in bytes per second
	slowValue = 1000
)

// A client sends much faster than the disk can write, as redis-cli --pipe does. The client gets backpressure, so the server's memory
// does not grow and other clients are not affected.
func TestPipeThroughASlowDisk(t *testing.T) {
	suite.Heavy(t, suite.Gate, "measures the memory of a process under load")
	t.Parallel()
	total := 50 * node.MiB
	if *node.Heavy {
		total = 1 << 30
	}
	for _, listener := range node.Listeners {
		t.Run(listener, func(t *testing.T) {
			node.MarkListener(t, listener)
			pipeThroughASlowDisk(t, listener, total)
		})
	}
}

func pipeThroughASlowDisk(t *testing.T, listener string, total int) {
	p := serveSlow(t, t.TempDir(), listener)
	stop := make(chan struct{})
	watched := make(chan watch, 1)
	go func() { watched <- watchServer(t, p, stop) }()

	n := total / slowValue
	start := time.Now()
	errs, replies := pipeEntries(t, p.Addr, n)
	took := time.Since(start)
	close(stop)
	w := <-watched

	if errs != 0 || replies != n {
		t.Errorf("%d replies, %d of them errors; want %d and none", replies, errs, n)
	}
	if got := p.Client().XLen(t.Context(), "k").Val(); got < 1000 || got > 1100 {
		t.Errorf("%d entries are left of MAXLEN ~ 1000", got)
	}
	slices.Sort(w.pings)
	peak := node.Memory(t, p.Pid(), "VmHWM")
	t.Logf("%d MiB in %v (%.0f MB/s); the server had at most %d MiB (%d before), first half %d, second half %d",
		total/node.MiB, took.Round(time.Millisecond), float64(total)/1e6/took.Seconds(), peak/node.MiB, w.before/node.MiB, w.half(0)/node.MiB, w.half(1)/node.MiB)
	t.Logf("%d PINGs: median %v, 99 %% %v, worst %v", len(w.pings), w.ping(0.5), w.ping(0.99), w.ping(1))
	if peak > 400*node.MiB {
		t.Errorf("the server had %d MiB", peak/node.MiB)
	}
	if first, second := w.half(0), w.half(1); *node.Heavy && second > first+first/2+32*node.MiB {
		t.Errorf("memory grows: at most %d MiB in the first half, %d in the second", first/node.MiB, second/node.MiB)
	}
	if least := 10; len(w.pings) < least {
		t.Errorf("%d PINGs were answered meanwhile, want %d", len(w.pings), least)
	}
	p.MustStop()
}

// watch holds memory and latency samples of a server under load.
type watch struct {
	before int64
	memory []int64
	pings  []time.Duration
}

func watchServer(t *testing.T, p *node.Server, stop <-chan struct{}) watch {
	w := watch{before: node.Memory(t, p.Pid(), "VmRSS")}
	c := p.Client()
	for each := time.NewTicker(20 * time.Millisecond); ; {
		start := time.Now()
		if err := c.Ping(t.Context()).Err(); err != nil {
			t.Error(err)
			return w
		}
		w.pings = append(w.pings, time.Since(start))
		w.memory = append(w.memory, node.Memory(t, p.Pid(), "VmRSS"))
		select {
		case <-stop:
			each.Stop()
			return w
		case <-each.C:
		}
	}
}

// half returns the peak memory in the first or the second half of the run.
func (w watch) half(n int) int64 {
	middle := len(w.memory) / 2
	return slices.Max([][]int64{w.memory[:max(1, middle)], w.memory[middle:]}[n])
}

// ping returns the given quantile of the PING latencies. pings must be sorted.
func (w watch) ping(part float64) time.Duration {
	return w.pings[int(part*float64(len(w.pings)-1))].Round(10 * time.Microsecond)
}

// pipeEntries sends n XADDs without waiting for replies. It uses redis-cli --pipe, or an equivalent in Go if redis-cli is not
// installed.
func pipeEntries(t *testing.T, addr string, n int) (errs, replies int) {
	t.Helper()
	path, err := exec.LookPath("redis-cli")
	if err != nil {
		t.Log("redis-cli is not installed: the entries are sent from here")
		return pipeByHand(t, addr, n)
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), path, "-h", host, "-p", port, "--pipe", "--pipe-timeout", "0")
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	go writeEntries(in, n)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("redis-cli --pipe: %v\n%s", err, out)
	}
	_, counts, _ := strings.Cut(string(out), "errors: ")
	if _, err := fmt.Sscanf(counts, "%d, replies: %d", &errs, &replies); err != nil {
		t.Fatalf("redis-cli --pipe says\n%s", out)
	}
	return errs, replies
}

func pipeByHand(t *testing.T, addr string, n int) (errs, replies int) {
	t.Helper()
	raw := node.DialRaw(t, addr)
	raw.SetDeadline(time.Now().Add(15 * time.Minute))
	go writeEntries(halfCloser{raw}, n)
	for r := bufio.NewReader(raw); ; replies++ {
		f, err := resptest.Read(r)
		if err != nil {
			return errs, replies
		}
		if f.Kind == '-' {
			errs++
		}
	}
}

// halfCloser closes only the sending side of a connection.
type halfCloser struct{ node.RawConn }

func (h halfCloser) Close() error { return h.CloseWrite() }

func writeEntries(to io.WriteCloser, n int) {
	defer to.Close()
	request := node.Encode("XADD", "k", "MAXLEN", "~", "1000", "*", "f", strings.Repeat("x", slowValue))
	w := bufio.NewWriterSize(to, 64<<10)
	for range n {
		if _, err := w.WriteString(request); err != nil {
			return // the goroutine that reads the replies will report the missing ones
		}
	}
	_ = w.Flush()
}

// serveSlow runs a node on a slow disk, in its own process.
func serveSlow(t *testing.T, dir, listener string) *node.Server {
	t.Helper()
	cmd := exec.Command(os.Args[0], "-test.run=^TestSlowNodeProcess$")
	cmd.Env = append(os.Environ(), fmt.Sprint(node.HelperEnv, "=", listener, " ", dir))
	p, err := node.Start(cmd, 3*time.Minute)
	return node.Own(t, p, err)
}

// TestSlowNodeProcess is the helper process that runs the node for TestPipeThroughASlowDisk.
func TestSlowNodeProcess(t *testing.T) {
	order, ok := os.LookupEnv(node.HelperEnv)
	if !ok {
		t.Skip("the other process of TestPipeThroughASlowDisk")
	}
	listener, dir, _ := strings.Cut(order, " ")
	c := config.Default()
	c.Dir, c.Addr, c.HTTPAddr, c.Listener = dir, "127.0.0.1:0", "", config.Listener(listener)
	logger := slog.New(slog.NewJSONHandler(os.Stderr, nil))
	node, err := assembly.Open(context.Background(), assembly.Outside{FS: vfs.Slow(vfs.OS(), slowBytes)}, c, logger)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := node.Run(ctx, func(addr string) { logger.Info("ready", "addr", addr) }); err != nil {
		t.Error(err)
	}
	if err := node.Close(); err != nil {
		t.Error(err)
	}
}
