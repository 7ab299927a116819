package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/syncx"
)

// smallStreams holds the acknowledged entries of streams that share their packs.
type smallStreams map[string][]string

// withSmallStreams runs happens while entries are added to many streams. Half of the streams are deleted again and again, so that
// packs become sparse and are rewritten.
func (w *world) withSmallStreams(acked smallStreams, happens func() error) error {
	var writing sync.WaitGroup
	defer writing.Wait()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	writing.Go(func() {
		for rng := rand.New(rand.NewPCG(w.seed, 8)); syncx.Sleep(ctx, 200*time.Millisecond); {
			node, key, value := rng.IntN(w.nodes), fmt.Sprintf("{small%d}", rng.IntN(40)), fmt.Sprint(rng.Uint64())
			_, _ = w.ask(node, "DEL", key+"doomed") // may fail under faults, like any command
			_, _ = w.ask(node, "XADD", key+"doomed", "*", "f", strings.Repeat("x", 4000))
			if id, err := w.ask(node, "XADD", key, "*", "f", value); err == nil {
				acked[key] = append(acked[key], fmt.Sprint([]any{id, []any{"f", value}}))
			}
		}
	})
	return happens()
}

// hasSmallStreams checks that each node returns all acknowledged entries.
func (w *world) hasSmallStreams(acked smallStreams) (err error) {
	if len(acked) == 0 {
		return errors.New("no entry of a small stream was acknowledged")
	}
	for node := range w.nodes {
		err = errors.Join(err, w.with(node, acked.check))
	}
	return err
}

func (s smallStreams) check(c workload.Conn) error {
	for key, acked := range s {
		reply, err := workload.One(c, "XRANGE", key, "-", "+")
		all := fmt.Sprint(reply)
		if i := slices.IndexFunc(acked, func(entry string) bool { return !strings.Contains(all, entry) }); i >= 0 {
			return errors.Join(err, fmt.Errorf("%s lacks %s", key, acked[i]))
		}
	}
	return nil
}
