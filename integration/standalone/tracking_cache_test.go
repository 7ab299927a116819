package standalone

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/resptest"
)

// history holds the changes made to a key by its only writer. The n-th change sets the key to n, or deletes it.
type history struct {
	mu      sync.Mutex
	deleted []bool // whether each change was a deletion
	acked   int    // number of acknowledged changes
}

// began records a change that is about to be sent, and done records its reply.
func (h *history) began(deletes bool) (n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.deleted = append(h.deleted, deletes)
	return len(h.deleted) - 1
}

func (h *history) done(n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.acked = n
}

func (h *history) floor() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.acked
}

// fits reports whether the key can have value ("" if missing) after at least floor changes.
func (h *history) fits(value string, floor int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if value != "" {
		n, err := strconv.Atoi(value)
		return err == nil && n >= floor && !h.deleted[n]
	}
	for _, d := range h.deleted[floor:] {
		if d {
			return true
		}
	}
	return false
}

// cache is a client that caches the values it reads until they are invalidated.
type cache struct {
	node.RawConn
	r      *bufio.Reader
	mode   string // options of CLIENT TRACKING ON
	values map[string]string
	hits   atomic.Int64
	misses atomic.Int64
}

func newCache(t *testing.T, addr, mode string) *cache {
	c := &cache{RawConn: speakRESP3(node.DialRaw(t, addr)), mode: mode, values: make(map[string]string)}
	c.r = bufio.NewReader(c.RawConn)
	c.Send(node.Encode(strings.Fields("CLIENT TRACKING ON " + mode)...))
	if got, err := c.next(); err != nil || got != "OK" {
		t.Fatalf("CLIENT TRACKING ON %s: %v, %v", mode, got, err)
	}
	return c
}

// next reads a reply, and applies any invalidations that precede it.
func (c *cache) next() (any, error) {
	for {
		f, err := resptest.Read(c.r)
		if err != nil {
			return nil, err
		}
		if f.Kind != '>' {
			return f.Value(), nil
		}
		list := f.Value().([]any)
		if list[0] != "invalidate" {
			return nil, fmt.Errorf("message %v", list)
		}
		if list[1] == nil {
			clear(c.values)
			continue
		}
		for _, key := range list[1].([]any) {
			delete(c.values, key.(string))
		}
	}
}

// barrier blocks until the cache has applied all invalidations that the server sent before the call.
func (c *cache) barrier() error {
	c.Send(node.Encode("PING"))
	_, err := c.next()
	return err
}

// fetch reads keys in random batches, and caches their values.
func (c *cache) fetch(rng *rand.Rand, keys []string) error {
	optin := strings.Contains(c.mode, "OPTIN")
	inMulti, together := rng.IntN(3) == 0, rng.IntN(3) > 0
	var request strings.Builder
	var replies []string // for each reply, its key or a marker
	send := func(of string, words ...string) {
		request.WriteString(node.Encode(words...))
		replies = append(replies, of)
	}
	if inMulti && optin {
		send("", "CLIENT", "CACHING", "YES")
	}
	if inMulti {
		send("", "MULTI")
	}
	for _, k := range keys {
		if together && !inMulti {
			// The read is in the same batch as the preceding write, and its reply stays queued until the message has been published.
			send("", "SET", "scratch", "x")
			send("", "PUBLISH", "channel", "x")
		}
		if !inMulti && optin {
			send("", "CLIENT", "CACHING", "YES")
		}
		of := k
		if inMulti {
			of = ""
		}
		if rng.IntN(4) == 0 {
			send(of, "EVAL", "return redis.call('get', KEYS[1])", "1", k)
		} else {
			send(of, "GET", k)
		}
	}
	if inMulti {
		send("EXEC", "EXEC")
	}
	c.Send(request.String())
	return c.keep(keys, replies)
}

// keep reads the replies, and caches each value in the order of replies and invalidations.
func (c *cache) keep(keys, replies []string) error {
	for _, of := range replies {
		v, err := c.next()
		switch {
		case err != nil:
			return err
		case of == "EXEC":
			for i, v := range v.([]any) {
				c.store(keys[i], v)
			}
		case of != "":
			c.store(of, v)
		}
	}
	return nil
}

func (c *cache) store(key string, v any) {
	if v == nil {
		v = ""
	}
	c.values[key] = fmt.Sprint(v)
}

// use repeatedly reads keys through the cache. A cached value must have been current at some time after the last barrier started.
func (c *cache) use(rng *rand.Rand, keys []string, histories []*history, stop <-chan struct{}) error {
	floors := make([]int, len(keys))
	for {
		select {
		case <-stop:
			return nil
		default:
		}
		for i, h := range histories {
			floors[i] = h.floor()
		}
		if err := c.barrier(); err != nil {
			return err
		}
		var missing []string
		for i, k := range keys {
			v, kept := c.values[k]
			switch {
			case !kept:
				missing = append(missing, k)
			case !histories[i].fits(v, floors[i]):
				return fmt.Errorf("%s is cached as %q, but was changed since: change %d", k, v, floors[i])
			default:
				c.hits.Add(1)
			}
		}
		if len(missing) > 0 && rng.IntN(4) > 0 {
			c.misses.Add(int64(len(missing)))
			rng.Shuffle(len(missing), func(i, j int) { missing[i], missing[j] = missing[j], missing[i] })
			if err := c.fetch(rng, missing[:1+rng.IntN(len(missing))]); err != nil {
				return err
			}
		}
	}
}

// unused reports whether the cache has had no hit yet, or no miss.
func (c *cache) unused() bool { return c.hits.Load() == 0 || c.misses.Load() == 0 }

// change modifies a few keys in one pipeline.
func change(c *cache, rng *rand.Rand, keys []string, histories []*history) error {
	last := make(map[int]int)
	var request strings.Builder
	n := 1 + rng.IntN(4)
	for range n {
		i := rng.IntN(len(keys))
		deletes := rng.IntN(5) == 0
		last[i] = histories[i].began(deletes)
		switch {
		case deletes:
			request.WriteString(node.Encode("DEL", keys[i]))
		case rng.IntN(4) == 0:
			request.WriteString(node.Encode("MULTI") + node.Encode("SET", keys[i], fmt.Sprint(last[i])) + node.Encode("EXEC"))
			n += 2
		default:
			request.WriteString(node.Encode("SET", keys[i], fmt.Sprint(last[i])))
		}
	}
	c.Send(request.String())
	for range n {
		if _, err := c.next(); err != nil {
			return err
		}
	}
	for i, change := range last {
		histories[i].done(change)
	}
	return nil
}

// A client that has applied all invalidations caches no value that was overwritten before them. This holds in all tracking modes,
// whatever else the client does.
func TestCachesAreNeverStale(t *testing.T) {
	t.Parallel()
	seed := node.StartSeed(t)
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) { useCaches(t, p, seed) })
}

func useCaches(t *testing.T, p *node.Server, seed uint64) {
	var keys []string
	var histories []*history
	for i := range 8 {
		keys = append(keys, fmt.Sprint("k", i))
		h := &history{deleted: []bool{true}}
		histories = append(histories, h)
	}
	modes := []string{"", "", "NOLOOP", "OPTIN", "OPTIN", "OPTOUT", "BCAST", "BCAST", "BCAST PREFIX k1 PREFIX k0 PREFIX k2 PREFIX k3 PREFIX k4 PREFIX k5 PREFIX k6 PREFIX k7"}
	stop, failed := make(chan struct{}), make(chan error, len(modes)+1)
	var wg sync.WaitGroup
	var caches []*cache
	for i, mode := range modes {
		c := newCache(t, p.Addr, mode)
		caches = append(caches, c)
		wg.Go(func() {
			if err := c.use(rand.New(rand.NewPCG(seed, uint64(i))), keys, histories, stop); err != nil {
				failed <- fmt.Errorf("cache %d (%s): %w", i, mode, err)
			}
		})
	}
	writer := newCache(t, p.Addr, "BCAST NOLOOP")
	rng := rand.New(rand.NewPCG(seed, 1000))
	var err error
	for n := 0; n < 150 || n < 100_000 && slices.ContainsFunc(caches, (*cache).unused); n++ {
		err = change(writer, rng, keys, histories)
		if err != nil || len(failed) > 0 {
			break
		}
	}
	close(stop)
	wg.Wait()
	close(failed)
	for err := range failed {
		t.Error(err)
	}
	if err != nil {
		t.Error(err)
	}
	for i, c := range caches {
		if c.unused() {
			t.Errorf("cache %d (%s): %d hits, %d misses", i, modes[i], c.hits.Load(), c.misses.Load())
		}
	}
}

// A multi-megabyte reply is built while writes continue. Invalidations for writes that the reply does not reflect arrive after it.
func TestLongReadsAreNeverStale(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		reader, writer := newCache(t, p.Addr, ""), newCache(t, p.Addr, "BCAST NOLOOP")
		add := func(n int) {
			writer.Send(node.Encode("XADD", "s", fmt.Sprint(n, "-1"), "f", strings.Repeat("x", 64<<10)))
		}
		entries := 100
		for n := range entries {
			add(n + 1)
			if _, err := writer.next(); err != nil {
				t.Fatal(err)
			}
		}
		for range 10 {
			entries++
			reader.Send(node.Encode("XRANGE", "s", "-", "+"))
			add(entries)
			v, err := reader.next()
			if err != nil {
				t.Fatal(err)
			}
			seen := len(v.([]any))
			reader.store("s", fmt.Sprint(seen))
			if _, err := writer.next(); err != nil {
				t.Fatal(err)
			}
			if err := reader.barrier(); err != nil {
				t.Fatal(err)
			}
			// A spurious invalidation is not a bug: the read was deferred once.
			if _, kept := reader.values["s"]; kept && seen < entries {
				t.Fatalf("%d of %d entries are kept", seen, entries)
			}
		}
	})
}
