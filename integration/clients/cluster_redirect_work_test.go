package clients

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// redirectWork exercises all features of one client on keys of all partitions. It consists of concurrent parts, each of which runs
// until the end, even after an error.
type redirectWork struct {
	t     *testing.T
	lib   clusterLibrary
	ctx   context.Context
	stop  atomic.Bool
	quiet atomic.Bool // set while no node is killed and no leader changes; errors then fail the test
	wg    sync.WaitGroup
	subs  context.CancelFunc // cancels the subscriptions
	parts []string           // names of the parts
	// keyless marks the parts that use no keys. rueidis sends their commands to any known node, even one that is down.
	keyless map[string]bool

	mu      sync.Mutex
	done    map[string]int         // successes per part
	streak  map[string]int         // successes per part since its last error
	errs    map[string]int         // count of each error, per part
	added   map[string]bool        // acknowledged
	seen    map[string]bool        // delivered to a worker of the group
	acked   map[string]bool        // IDs whose XACK was acknowledged
	wrote   map[string]int         // for each key, the last number whose SET was acknowledged
	tried   map[string]int         // for each key, the last number that was sent
	reached func(name string) bool // reports whether a part has reached the awaited condition; nil if the test is not waiting
}

// redirectTags are the hash tags of the streams, keys and channels. Together they cover all partitions.
var redirectTags = []string{"0", "1", "2"}

func startRedirectWork(c *node.Cluster, lib clusterLibrary) *redirectWork {
	t := c.T
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	t.Cleanup(cancel)
	w := &redirectWork{
		t: t, lib: lib, ctx: ctx, done: map[string]int{}, streak: map[string]int{}, errs: map[string]int{}, added: map[string]bool{},
		keyless: map[string]bool{"publish news": true}, seen: map[string]bool{}, acked: map[string]bool{}, wrote: map[string]int{}, tried: map[string]int{},
	}
	w.quiet.Store(true)
	subscribed, end := context.WithCancel(ctx)
	w.subs = end
	w.listen(subscribed, "news", lib.subscribe, lib.publish)
	for _, tag := range redirectTags {
		stream := "jobs" + tag
		if err := lib.createGroup(ctx, stream); err != nil {
			t.Fatal(err)
		}
		w.part("XADD "+stream, func(n int) error { return w.produce(stream, n) })
		w.part("XREADGROUP "+stream, func(int) error { return w.consume(stream) })
		w.part("SET and GET r"+tag, func(n int) error { return w.register("r"+tag, n) })
		w.part("MULTI {t"+tag+"}", func(int) error { return w.transact("t" + tag) })
		w.listen(subscribed, "shard"+tag, lib.subscribeShard, lib.publishShard)
	}
	w.part("pipeline", w.pipeline)
	return w
}

// part repeats a step and counts its results. It pauses after an error. It also pauses while the test waits for other parts, to leave
// the CPU to them.
func (w *redirectWork) part(name string, step func(n int) error) {
	w.parts = append(w.parts, name)
	w.wg.Go(func() {
		for n := 1; !w.stop.Load() && w.ctx.Err() == nil && !w.t.Failed(); n++ {
			if err := step(n); err != nil {
				w.failed(name, err)
				pause(w.ctx)
			} else if w.succeeded(name) {
				w.yield()
			}
		}
	})
}

// yield pauses briefly while the test waits for other parts.
func (w *redirectWork) yield() {
	select {
	case <-w.ctx.Done():
	case <-time.After(50 * time.Millisecond):
	}
}

// succeeded counts a successful step, and reports whether the part has reached the awaited condition.
func (w *redirectWork) succeeded(name string) (reached bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.done[name]++
	w.streak[name]++
	return w.reached != nil && w.reached(name)
}

func (w *redirectWork) failed(name string, err error) {
	if w.quiet.Load() && !w.keyless[name] {
		w.t.Errorf("%s, while nothing was wrong: %v", name, err)
	}
	if strings.Contains(err.Error(), "UNCERTAIN") {
		w.t.Errorf("%s: %v, with two nodes up", name, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.streak[name] = 0
	w.errs[name+": "+kindOf(err)]++
}

// kindOf returns the first line of an error, with numbers removed.
func kindOf(err error) string {
	text, _, _ := strings.Cut(err.Error(), "\n")
	return strings.Map(func(r rune) rune {
		if '0' <= r && r <= '9' {
			return -1
		}
		return r
	}, text)
}

func (w *redirectWork) produce(stream string, n int) error {
	value := stream + "-" + strconv.Itoa(n)
	if _, err := w.lib.add(w.ctx, stream, value); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.added[value] = true
	return nil
}

func (w *redirectWork) consume(stream string) error {
	entries, err := w.lib.read(w.ctx, stream, "ann", 3, 100*time.Millisecond)
	return errors.Join(err, w.work(stream, entries))
}

// work acknowledges entries. An entry that was acknowledged must never be delivered again.
func (w *redirectWork) work(stream string, entries []delivered) (err error) {
	for _, e := range entries {
		w.mu.Lock()
		if w.acked[stream+e.id] {
			w.t.Errorf("%s of %s was acknowledged, and is delivered again", e.id, stream)
		}
		w.seen[e.n] = true
		w.mu.Unlock()
		if failed := w.lib.ack(w.ctx, stream, e.id); failed != nil {
			err = errors.Join(err, failed)
			continue // the entry stays pending, and is claimed at the end
		}
		w.mu.Lock()
		w.acked[stream+e.id] = true
		w.mu.Unlock()
	}
	return err
}

// register writes a number and reads it back. If the write has an unknown outcome, the previous number is also valid.
func (w *redirectWork) register(key string, n int) error {
	if err := w.write(n, []string{key}, func() error { return w.lib.set(w.ctx, key, strconv.Itoa(n)) }); err != nil {
		return err
	}
	return w.checkKey(key)
}

func (w *redirectWork) write(n int, keys []string, set func() error) error {
	w.mu.Lock()
	for _, k := range keys {
		w.tried[k] = n
	}
	w.mu.Unlock()
	if err := set(); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, k := range keys {
		w.wrote[k] = n
	}
	return nil
}

// checkKey reads and verifies a key that no other part is writing.
func (w *redirectWork) checkKey(key string) error {
	text, err := w.lib.get(w.ctx, key)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if got, _ := strconv.Atoi(text); got < w.wrote[key] || got > w.tried[key] {
		w.t.Errorf("%s is %q: %d was acknowledged, %d tried", key, text, w.wrote[key], w.tried[key])
	}
	return nil
}

func (w *redirectWork) pipeline(n int) error {
	var keys []string
	for i := range 24 {
		keys = append(keys, fmt.Sprint("p", i))
	}
	return w.write(n, keys, func() error { return w.lib.setAll(w.ctx, keys, strconv.Itoa(n)) })
}

// transact checks that both keys always have the same number.
func (w *redirectWork) transact(tag string) error {
	a, b, err := w.lib.both(w.ctx, tag)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.wrote["{"+tag+"}a"]++
	if a != b || int(a) < w.wrote["{"+tag+"}a"] {
		w.t.Errorf("{%s}a is %d and {%s}b %d after %d transactions", tag, a, tag, b, w.wrote["{"+tag+"}a"])
	}
	return nil
}

// listen publishes numbers and counts those that arrive. Each may arrive at most once, and messages
// must keep arriving.
func (w *redirectWork) listen(ctx context.Context, channel string,
	subscribe func(context.Context, string) (<-chan string, error), publish func(ctx context.Context, channel, text string) error) {
	texts, err := subscribe(ctx, channel)
	if err != nil {
		w.t.Fatal(err)
	}
	heard := "hear " + channel
	w.parts = append(w.parts, heard)
	w.wg.Go(func() {
		for {
			select {
			case text := <-texts:
				if !strings.HasPrefix(text, channel+" ") {
					w.t.Errorf("%s hears %q", channel, text)
				}
				w.succeeded(heard)
			case <-ctx.Done():
				return
			}
		}
	})
	w.part("publish "+channel, func(n int) error {
		pause(w.ctx) // avoid starving the other parts
		return publish(w.ctx, channel, fmt.Sprint(channel, " ", n))
	})
}

// more waits until each part has succeeded n more times.
func (w *redirectWork) more(when string, n int) {
	w.t.Helper()
	w.mu.Lock()
	want := map[string]int{}
	for _, name := range w.parts {
		want[name] = w.done[name] + n
	}
	w.mu.Unlock()
	w.wait(when, func(name string) bool { return w.done[name] >= want[name] })
}

// awaitNoErrors waits until all parts have stopped getting errors. Any later error fails the test.
func (w *redirectWork) awaitNoErrors(when string) {
	w.t.Helper()
	w.mu.Lock()
	clear(w.streak)
	w.mu.Unlock()
	w.wait(when, func(name string) bool { return w.streak[name] >= 10 || w.keyless[name] })
	w.quiet.Store(true)
}

// wait waits until reached returns true for all parts.
func (w *redirectWork) wait(when string, reached func(name string) bool) {
	w.t.Helper()
	w.waitFor(reached)
	defer w.waitFor(nil)
	began, slowest := time.Now(), ""
	left := func() string {
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, name := range w.parts {
			if !reached(name) {
				return name
			}
		}
		return ""
	}
	for at := left(); at != ""; at = left() {
		slowest = at
		if w.t.Failed() {
			w.t.FailNow()
		}
		if time.Since(began) > waittest.Patience {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.t.Fatalf("%s: %q does not go on; errors so far: %v", when, at, w.errs)
		}
		select {
		case <-w.ctx.Done():
		case <-time.After(time.Millisecond):
		}
	}
	w.t.Logf("%s: %v, the last was %q", when, time.Since(began).Round(time.Millisecond), slowest)
}

func (w *redirectWork) waitFor(reached func(name string) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.reached = reached
}

// finish stops all parts, reads the remaining entries, and verifies the results.
func (w *redirectWork) finish() {
	w.t.Helper()
	w.stop.Store(true)
	w.subs()
	w.wg.Wait()
	for _, tag := range redirectTags {
		w.drain("jobs" + tag)
	}
	for key := range w.tried {
		if err := w.checkKey(key); err != nil {
			w.t.Error(err)
		}
	}
	for value := range w.added {
		if !w.seen[value] {
			w.t.Errorf("%s was acknowledged, and never delivered", value)
		}
	}
	w.t.Logf("%d entries, %d acknowledged; went well: %v; errors: %v", len(w.added), len(w.acked), w.done, w.errs)
}

// drain consumes the entries that no worker has read, and those whose delivery was lost.
func (w *redirectWork) drain(stream string) {
	w.t.Helper()
	for {
		entries, err := w.lib.read(w.ctx, stream, "ann", 1000, -1)
		if err := errors.Join(err, w.work(stream, entries)); err != nil {
			w.t.Fatal(err)
		}
		if len(entries) == 0 {
			break
		}
	}
	pending, err := w.lib.pending(w.ctx, stream, "ann")
	if err := errors.Join(err, w.work(stream, pending)); err != nil {
		w.t.Fatal(err)
	}
}
