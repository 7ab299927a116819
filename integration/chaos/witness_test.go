package chaos

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
)

// disagreeFor is how long a node's reported write readiness may differ from what its clients observe. A node needs time to detect a
// fault or its end, and more on a busy machine.
const disagreeFor = 8 * time.Second

// writeTimeout exceeds the 5 seconds for which a write may wait while its node reports that it is ready.
const writeTimeout = 6 * time.Second

// witnesses repeatedly ask each node whether it accepts writes, and verify the answer with a write.
type witnesses struct {
	round *round
	stop  context.CancelFunc
	done  sync.WaitGroup
	mu    sync.Mutex
	found []string // incorrect answers
	tries int      // number of answers received
}

func newWitnesses(r *round) *witnesses {
	ctx, stop := context.WithCancel(r.t.Context())
	w := &witnesses{round: r, stop: stop}
	for _, m := range r.cluster.members {
		w.done.Go(func() { w.watch(ctx, m) })
	}
	return w
}

// end stops the witnesses and returns the incorrect answers.
func (w *witnesses) end() []string {
	w.stop()
	w.done.Wait()
	if w.tries == 0 {
		return append(w.found, "no node has said whether clients can write")
	}
	return w.found
}

func (w *witnesses) watch(ctx context.Context, m *member) {
	var since time.Time // when answer and observation began to differ; zero while they agree
	for ; ctx.Err() == nil; _ = w.round.cluster.tick() {
		before, answered := readiness(ctx, m)
		began := time.Now()
		failed := w.write(ctx, m)
		slow := failed == nil && time.Since(began) > probeTimeout // either answer is right
		after, _ := readiness(ctx, m)
		w.mu.Lock()
		if answered {
			w.tries++
		}
		w.mu.Unlock()
		if !answered || slow || (before == ready) != (after == ready) || (failed == nil) == (before == ready) {
			since = time.Time{}
			continue
		}
		if since.IsZero() {
			since = began
		} else if time.Since(since) > disagreeFor && ctx.Err() == nil {
			w.mu.Lock()
			w.found = append(w.found, fmt.Sprintf("node %d says %q, and a client that writes there gets %v", m.number, before, failed))
			w.mu.Unlock()
			return
		}
	}
}

const ready = "ready"

// readiness returns the node's reported write readiness, or false if the node does not respond.
func readiness(ctx context.Context, m *member) (string, bool) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+m.httpAddr+"/readyz?writes", nil)
	if err != nil {
		return "", false
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", false
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		return ready, true
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
	return strings.TrimSpace(string(text)), err == nil
}

// write sets keys in all partitions through a node.
func (w *witnesses) write(ctx context.Context, m *member) error {
	c := w.round.cluster.clientFor(m.number, writeTimeout)
	defer c.Close()
	pipe := c.Pipeline()
	for i := range 4 * *parts {
		pipe.Set(ctx, fmt.Sprintf("%s:witness:%d:{%d}", w.round.name, m.number, i), "v", time.Minute)
	}
	_, err := pipe.Exec(ctx)
	return err
}
