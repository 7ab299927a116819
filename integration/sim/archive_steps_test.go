package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/server/backup/offline"
)

// eachKind runs a test on a standalone node and on a cluster.
func eachKind(t *testing.T, live func(w *world) []string) {
	for _, kind := range []string{"alone", "cluster"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			eachSeed(t, 1, func(t *testing.T, seed uint64) {
				simulateWith(t, seed, func(w *world) []string {
					w.compareEvery = time.Minute
					if kind == "alone" {
						w.makeStandalone()
					}
					return live(w)
				})
			})
		})
	}
}

// fillLog sets a key, and writes enough to trigger a snapshot on the nodes.
func (w *world) fillLog(key string) error {
	for written := int64(0); written < w.snapshotBytes+w.segmentBytes; written += int64(len(filler)) {
		if err := w.set("filler", filler); err != nil {
			return err
		}
	}
	time.Sleep(2 * time.Second)
	return w.set(key, "1")
}

func (w *world) set(key, value string) error {
	return w.until(resumeIn, func() error {
		_, err := w.ask(0, "SET", key, value)
		return err
	})
}

// has returns an error unless key has the value want on every node. A nil want means that the key must not exist.
func (w *world) has(key string, want any) error {
	for i := range w.nodes {
		if got, err := w.ask(i, "GET", key); err != nil || got != want {
			return fmt.Errorf("node %s%d has %v at %s, want %v: %v", w.name, i, got, key, want, err)
		}
	}
	return nil
}

// refuses waits until every node rejects writes with an error containing words.
func (w *world) refuses(within time.Duration, words string) error {
	return w.until(within, func() error {
		for i := range w.nodes {
			if _, err := w.ask(i, "SET", "refused", "1"); err == nil || !strings.HasPrefix(err.Error(), "READONLY") || !strings.Contains(err.Error(), words) {
				return fmt.Errorf("node %s%d answers a change with %v, want READONLY and %q", w.name, i, err, words)
			}
		}
		return nil
	})
}

func (w *world) said(words string) func() error {
	return func() error {
		return w.until(10*time.Minute, func() error {
			if !w.trace.contains(words) {
				return fmt.Errorf("no node has said %q", words)
			}
			return nil
		})
	}
}

// holdsOnly returns an error unless the archive's latest recovery point contains exactly the given keys.
func (w *world) holdsOnly(keys ...string) error {
	r, err := w.overview(0)
	if err != nil {
		return err
	}
	states, _, err := w.restoreTo(r.Archive().Chain, offline.Target{})
	var has []string
	for _, state := range states {
		state.DB(0).Each(func(k *keyspace.Key) bool {
			has = append(has, string(k.Name()))
			return true
		})
	}
	slices.Sort(has)
	if err == nil && !slices.Equal(has, keys) {
		err = fmt.Errorf("the archive of %q has the keys %v, want %v", w.name, has, keys)
	}
	return err
}
