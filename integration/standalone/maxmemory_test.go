package standalone

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

const oom = "OOM command not allowed when used memory > 'maxmemory'."

// filling is one way to fill a node. Its i-th command adds to the data.
type filling struct {
	name  string
	heavy bool // fills memory slowly, so it runs only with -heavy
	add   func(ctx context.Context, p redis.Pipeliner, i int)
}

func sets(size int) func(context.Context, redis.Pipeliner, int) {
	value := strings.Repeat("x", size)
	return func(ctx context.Context, p redis.Pipeliner, i int) { p.Set(ctx, fmt.Sprintf("key:%09d", i), value, 0) }
}

func xadds(size, perStream int) func(context.Context, redis.Pipeliner, int) {
	value := strings.Repeat("x", size)
	return func(ctx context.Context, p redis.Pipeliner, i int) {
		p.Do(ctx, "XADD", fmt.Sprint("s", i/perStream), "*", "f", value)
	}
}

var fillings = []filling{
	{"strings of 1 byte", true, sets(1)},
	{"strings of 100 bytes", true, sets(100)},
	{"strings of 1000 bytes", true, sets(1000)},
	{"strings of 16000 bytes", false, sets(16000)},
	{"strings with a deadline", true, func(ctx context.Context, p redis.Pipeliner, i int) {
		p.Set(ctx, fmt.Sprintf("key:%09d", i), "a value", time.Hour)
	}},
	{"entries of 1 byte", true, xadds(1, math.MaxInt)},
	{"entries of 100 bytes", false, xadds(100, math.MaxInt)},
	{"entries of 16000 bytes", true, xadds(16000, math.MaxInt)},
	{"streams of three entries", true, xadds(1, 3)},
	{"pending entries", true, func(ctx context.Context, p redis.Pipeliner, i int) {
		p.Do(ctx, "XADD", "s", "*", "f", "v")
		if i == 0 {
			p.Do(ctx, "XGROUP", "CREATE", "s", "g", "0")
		}
		if i%100 == 99 {
			p.Do(ctx, "XREADGROUP", "GROUP", "g", fmt.Sprint("c", i/100%10), "COUNT", 100, "STREAMS", "s", ">")
		}
	}},
}

// A node rejects writes when its process size reaches maxmemory, within 10%, whatever kind of data it holds.
func TestMaxMemoryIsTheProcess(t *testing.T) {
	suite.Heavy(t, suite.Gate, "measures the memory of a process under load; see TestMaxMemoryAfterDel")
	t.Parallel()
	for _, l := range fillings {
		t.Run(l.name, func(t *testing.T) {
			if l.heavy {
				node.NeedHeavy(t)
			}
			fillUpTo(t, l, 100*node.MiB)
		})
	}
	t.Run("a gigabyte", func(t *testing.T) {
		node.NeedHeavy(t)
		fillUpTo(t, fillings[1], 1000*node.MiB)
	})
}

func fillUpTo(t *testing.T, l filling, limit int64) {
	dir := t.TempDir()
	args := []string{"--maxmemory", fmt.Sprint(limit), "--fsync", "no", "--stream-memory", "all"}
	p := node.NewServer(t, dir, args...)
	c := p.Client()
	n := fillUntilRefused(t, c, l, 0)
	size := node.Memory(t, p.Pid(), "VmRSS")
	t.Logf("refused after %d commands; resident %d of %d MiB (%.3f), at most %d", n, size/node.MiB, limit/node.MiB,
		float64(size)/float64(limit), node.Memory(t, p.Pid(), "VmHWM")/node.MiB)
	within(t, size, limit)

	// The same holds after a restart, which reloads all data.
	p.MustStop()
	p = node.NewServer(t, dir, args...)
	defer p.MustStop()
	waittest.Until(t, "no larger after a start", func() bool {
		size = node.Memory(t, p.Pid(), "VmRSS")
		return size <= limit+limit/10
	})
	t.Logf("after a start: resident %d MiB", size/node.MiB)
	more := fillUntilRefused(t, p.Client(), l, n) - n
	t.Logf("refused after %d commands", more)
	within(t, node.Memory(t, p.Pid(), "VmRSS"), limit)
}

func TestMaxMemoryHoldsWhileTwentyTimesAsMuchIsWritten(t *testing.T) {
	node.NeedHeavy(t)
	const limit, size = 128 * node.MiB, 1000
	p := node.NewServer(t, t.TempDir(), "--maxmemory", fmt.Sprint(limit))
	defer p.MustStop()
	c, add := p.Client(), xadds(size, math.MaxInt)
	for range 20 * limit / size / 200 {
		pipe := c.Pipeline()
		for i := range 200 {
			add(t.Context(), pipe, i)
		}
		if _, err := pipe.Exec(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if peak := node.Memory(t, p.Pid(), "VmHWM"); peak > limit+limit/10 {
		t.Errorf("the process has had %d MiB", peak/node.MiB)
	}
}

func within(t *testing.T, size, limit int64) {
	t.Helper()
	if size < limit-limit/10 && !suite.Race || size > limit+limit/10 {
		t.Errorf("refused at resident %d, maxmemory %d: %.3f of it", size, limit, float64(size)/float64(limit))
	}
}

// fillUntilRefused runs commands starting at index i until one is rejected, and returns the next index.
func fillUntilRefused(t *testing.T, c goredis.Client, l filling, i int) int {
	t.Helper()
	ctx := t.Context()
	for {
		pipe := c.Pipeline()
		for range 200 {
			l.add(ctx, pipe, i)
			i++
		}
		replies, _ := pipe.Exec(ctx)
		for _, r := range replies {
			switch err := r.Err(); {
			case err == nil, errors.Is(err, redis.Nil), redis.HasErrorPrefix(err, "BUSYGROUP"):
			case err.Error() == oom:
				return i
			default:
				t.Fatal(err)
			}
		}
	}
}

// Deleting data frees memory immediately, before the garbage collector runs.
func TestMaxMemoryAfterDel(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends many megabytes")
	t.Parallel()
	node.OnEachListener(t, []string{"--maxmemory", "100mb", "--fsync", "no"}, func(t *testing.T, p *node.Server) {
		c := p.Client()
		ctx := t.Context()
		n := fillUntilRefused(t, c, filling{add: sets(100_000)}, 0)
		if v := node.InfoField(t, c, "memory", "maxmemory"); v != fmt.Sprint(100*node.MiB) {
			t.Errorf("INFO: maxmemory %s", v)
		}
		for i := range n / 5 {
			node.CheckResult(t, "DEL", c.Del(ctx, fmt.Sprintf("key:%09d", i)).Val(), nil, 1)
		}
		got, err := c.Set(ctx, "k", strings.Repeat("x", 100_000), 0).Result()
		node.CheckResult(t, "SET", got, err, "OK")
		node.MustDo(t, c, "CONFIG", "SET", "maxmemory", "1")
		if err := c.Set(ctx, "k0", "v", 0).Err(); err == nil || err.Error() != oom {
			t.Errorf("SET with less: %v", err)
		}
		node.MustDo(t, c, "CONFIG", "SET", "maxmemory", "0")
		node.MustDo(t, c, "SET", "k0", "v")
	})
}

// An argument counts toward maxmemory before it is stored. An oversized argument is rejected safely.
func TestMaxMemoryAndALargeArgument(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends many megabytes")
	t.Parallel()
	size := 90 * node.MiB
	if *node.Heavy {
		size = 512 * node.MiB
	}
	// An empty node uses about 46 MB, mostly for its binary, and a sample during the argument 4 MB more.
	node.OnEachListener(t, []string{"--maxmemory", "80mb", "--fsync", "no"}, func(t *testing.T, p *node.Server) {
		c := p.Client()
		node.MustDo(t, c, "XADD", "s", "*", "f", "v")
		if err := c.Do(t.Context(), "XADD", "s", "*", "f", strings.Repeat("x", size)).Err(); err == nil || err.Error() != oom {
			t.Fatalf("XADD of %d bytes: %v", size, err)
		}
		node.MustDo(t, c, "XADD", "s", "*", "f", "v")
		waittest.Until(t, "its memory is given back", func() bool { return node.Memory(t, p.Pid(), "VmRSS") < 100*node.MiB })
	})
}

// Commands in the log are applied even if maxmemory has since been lowered.
func TestMaxMemoryIsNotAskedAtApply(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := node.NewServer(t, dir)
	node.MustDo(t, p.Client(), "SET", "k", strings.Repeat("x", 1000))
	p.MustStop()
	p = node.NewServer(t, dir, "--maxmemory", "1b")
	defer p.MustStop()
	node.CheckResult(t, "STRLEN", p.Client().StrLen(t.Context(), "k").Val(), nil, 1000)
	if err := p.Client().Set(t.Context(), "k", "v", 0).Err(); err == nil || !strings.HasPrefix(err.Error(), "OOM ") {
		t.Errorf("SET after the start: %v", err)
	}
}
