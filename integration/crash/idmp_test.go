package crash

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Producers resend all unacknowledged (producer ID, idempotency ID) pairs, and many acknowledged ones, in pipelines and after kill -9.
// Each pair is in the stream exactly once.

const (
	idmpKey       = "orders"
	idmpProducers = 6
	idmpPipeline  = 20
	idmpRepeated  = 300 // number of recently acknowledged pairs that may be resent
)

func TestKillRepeatsNoIdempotentEntry(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further kill -9 test; see TestKillLosesNothingAcknowledged")
	t.Parallel()
	seed := node.StartSeed(t)
	rng := rand.New(rand.NewPCG(seed, 2))
	dir := t.TempDir()
	args := []string{"--log-segment-bytes", "1mb"}

	p := node.NewServer(t, dir, args...)
	c := p.Client()
	node.MustDo(t, c, "XGROUP", "CREATE", idmpKey, "crew", "0", "MKSTREAM")
	err := c.XCfgSet(t.Context(), &redis.XCfgSetArgs{Stream: idmpKey, Duration: 86400, MaxSize: 1000}).Err()
	if err != nil {
		t.Fatal(err)
	}
	var producers []*idmpProducer
	for i := range idmpProducers {
		producers = append(producers, &idmpProducer{t: t, pid: fmt.Sprint("producer", i), auto: i%3 == 2, ids: map[int]string{}})
	}
	for cycle := range *node.Cycles {
		runIDMP(t, p, producers, seed+uint64(cycle), 2000+rng.IntN(4000))
		p = node.NewServer(t, dir, args...)
		c = p.Client()
		verifyIDMP(t, c, producers)
		if t.Failed() {
			t.Fatalf("cycle %d of %d, log of the server:\n%s", cycle+1, *node.Cycles, p.Log())
		}
	}
	for _, pr := range producers {
		if !pr.send(t.Context(), c, rng, 0) {
			t.Fatalf("%s: the last pipeline failed", pr.pid)
		}
		if len(pr.open) > 0 {
			t.Errorf("%s: %d pairs were not acknowledged", pr.pid, len(pr.open))
		}
	}
	verifyIDMP(t, c, producers)
	p.MustStop()
}

// runIDMP runs the producers until the given number of additional pairs is acknowledged. It takes a snapshot during the run, and kills
// the server soon afterwards. The restarted server therefore knows most of the resent pairs from the snapshot, and the rest from the
// log.
func runIDMP(t *testing.T, p *node.Server, producers []*idmpProducer, seed uint64, pairs int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	sum := func() (n int) {
		for _, pr := range producers {
			pr.mu.Lock()
			n += len(pr.ids)
			pr.mu.Unlock()
		}
		return n
	}
	before := sum()
	var wg sync.WaitGroup
	for i, pr := range producers {
		c := p.Client()
		wg.Go(func() {
			defer c.Close()
			rng := rand.New(rand.NewPCG(seed, uint64(i)))
			for pr.send(ctx, c, rng, idmpPipeline) {
			}
		})
	}
	waittest.Until(t, fmt.Sprint(pairs, " pairs acknowledged"), func() bool { return sum() >= before+pairs })
	node.MustDo(t, p.Client(), "SAVE")
	saved := sum()
	waittest.Until(t, "pairs acknowledged after the snapshot", func() bool { return sum() >= saved+idmpRepeated })
	p.Kill()
	wg.Wait()
}

// idmpProducer is one producer. Its pairs are numbered.
type idmpProducer struct {
	t    *testing.T
	pid  string
	auto bool // use IDMPAUTO, which derives the idempotency ID from the fields
	next int
	open []int // pairs that were sent and not acknowledged

	mu  sync.Mutex
	ids map[int]string // acknowledged pairs and the IDs of their entries
}

func (pr *idmpProducer) value(n int) string {
	return fmt.Sprintf("%s-%d-%0200d", pr.pid, n, n)
}

// send sends one pipeline in random order: all unacknowledged pairs, some new pairs, duplicates of both, and some old pairs. It
// reports whether the connection still works.
func (pr *idmpProducer) send(ctx context.Context, c goredis.Client, rng *rand.Rand, fresh int) bool {
	for range fresh {
		pr.open = append(pr.open, pr.next)
		pr.next++
	}
	batch := append([]int(nil), pr.open...)
	for range rng.IntN(20) {
		if oldest := max(0, pr.next-idmpRepeated); pr.next > 0 {
			batch = append(batch, oldest+rng.IntN(pr.next-oldest))
		}
	}
	rng.Shuffle(len(batch), func(i, j int) { batch[i], batch[j] = batch[j], batch[i] })
	pipe := c.Pipeline()
	for _, n := range batch {
		args := &redis.XAddArgs{Stream: idmpKey, ProducerID: pr.pid, Values: []string{"value", pr.value(n)}}
		args.IdempotentAuto = pr.auto
		if !pr.auto {
			args.IdempotentID = fmt.Sprint("iid-", n)
		}
		pipe.XAdd(ctx, args)
	}
	cmds, err := pipe.Exec(ctx)
	for i, cmd := range cmds {
		if id, ok := cmd.(*redis.StringCmd); ok && id.Err() == nil && id.Val() != "" {
			pr.acknowledge(batch[i], id.Val())
		}
	}
	var still []int
	for _, n := range pr.open {
		if _, ok := pr.ids[n]; !ok {
			still = append(still, n)
		}
	}
	pr.open = still
	return err == nil
}

func (pr *idmpProducer) acknowledge(n int, id string) {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if old, ok := pr.ids[n]; ok && old != id {
		pr.t.Errorf("%s: pair %d is entry %s, was %s", pr.pid, n, id, old)
	}
	pr.ids[n] = id
}

// verifyIDMP compares the stream with the producers' records. A pair whose reply was lost may or may not be present.
func verifyIDMP(t *testing.T, c goredis.Client, producers []*idmpProducer) {
	t.Helper()
	all, err := c.XRange(t.Context(), idmpKey, "-", "+").Result()
	if err != nil {
		t.Fatal(err)
	}
	there := make(map[string]string, len(all))
	for _, e := range all {
		value, _ := e.Values["value"].(string)
		if other, twice := there[value]; twice {
			t.Errorf("%.40q is there twice, as %s and %s", value, other, e.ID)
		}
		there[value] = e.ID
	}
	sent := 0
	for _, pr := range producers {
		for n, id := range pr.ids {
			if there[pr.value(n)] != id {
				t.Errorf("%s: pair %d was acknowledged as %s, and is %q", pr.pid, n, id, there[pr.value(n)])
			}
		}
		sent += len(pr.ids)
		for _, n := range pr.open {
			if _, ok := there[pr.value(n)]; ok {
				sent++
			}
		}
	}
	if len(all) != sent {
		t.Errorf("%d entries, %d were sent", len(all), sent)
	}
	info, err := c.XInfoStream(t.Context(), idmpKey).Result()
	if err != nil {
		t.Fatal(err)
	}
	if info.PIDsTracked != idmpProducers || info.IIDsAdded != int64(len(all)) {
		t.Errorf("%d producers, %d iids of %d entries", info.PIDsTracked, info.IIDsAdded, len(all))
	}
}

// The settings apply to new streams. Both the settings and the per-stream values survive restarts.
func TestIDMPSettingsSurviveRestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := node.NewServer(t, dir, "--stream-idmp-duration", "7s", "--stream-idmp-maxsize", "8")
	c := p.Client()
	limits := func(key string, duration, maxSize int64) {
		t.Helper()
		info, err := c.XInfoStream(t.Context(), key).Result()
		if err != nil {
			t.Fatal(err)
		}
		if info.IDMPDuration != duration || info.IDMPMaxSize != maxSize {
			t.Errorf("%s: duration %d, maximum %d, want %d, %d", key, info.IDMPDuration, info.IDMPMaxSize, duration, maxSize)
		}
	}
	node.MustDo(t, c, "XADD", "old", "*", "f", "v")
	node.MustDo(t, c, "CONFIG", "SET", "stream-idmp-duration", "2592000", "stream-idmp-maxsize", "9")
	node.MustDo(t, c, "XADD", "new", "*", "f", "v")
	for range 2 { // first from the log, then from a snapshot
		limits("old", 7, 8)
		limits("new", 2592000, 9)
		node.MustDo(t, c, "XGROUP", "CREATE", "newer", "g", "0", "MKSTREAM")
		limits("newer", 2592000, 9)
		node.MustDo(t, c, "DEL", "newer")
		got, err := c.ConfigGet(t.Context(), "stream-idmp-*").Result()
		node.CheckResult(t, "CONFIG GET", got, err, map[string]string{"stream-idmp-duration": "2592000", "stream-idmp-maxsize": "9"})
		node.MustDo(t, c, "SAVE")
		p.Kill()
		p = node.NewServer(t, dir)
		c = p.Client()
	}
	if err := c.ConfigSet(t.Context(), "stream-idmp-maxsize", "1000001").Err(); err == nil {
		t.Error("a maximum beyond the highest was taken")
	}
}
