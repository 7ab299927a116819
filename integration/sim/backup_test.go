package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// A backup of a running cluster is a consistent cut, whichever node takes it and however slow the links are.
func TestBackupIsAConsistentCut(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestSim and the shorter archive tests run the same goroutines")
	const backups = 30
	for _, partitions := range []int{1, 3} {
		t.Run(fmt.Sprint("partitions=", partitions), func(t *testing.T) {
			withChains(t, partitions, 0, func(w *world, c *chains) error { return c.backUpEach(backups) })
		})
	}
}

// backUpEach takes backups from the nodes in turn, with a different delay on each link.
func (c *chains) backUpEach(backups int) error {
	w := c.w
	for b := range backups {
		for i, m := range w.members {
			for _, n := range w.members[:i] {
				w.network.Delay(m.bus, n.bus, time.Duration(w.rng.Int64N(int64(40*time.Millisecond))))
			}
		}
		w.wait(0, 100*time.Millisecond)
		if err := c.backUp(b % nodes); err != nil {
			return fmt.Errorf("backup %d: %w", b, err)
		}
	}
	return nil
}

// Backups that succeed during crashes, power loss, network partitions or leadership transfers are also consistent cuts.
func TestBackupUnderFaults(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation under faults; see TestSim")
	const rest = 20 * time.Millisecond
	withChains(t, 3, rest, func(w *world, c *chains) error {
		stop := make(chan struct{})
		var working sync.WaitGroup
		working.Go(func() {
			for b := 0; !isClosed(stop); b++ {
				_ = c.backUp(b % nodes) // may fail if there is no leader or the node is down
				time.Sleep(100 * time.Millisecond)
			}
		})
		err := w.injectFaults(faults, *faultCount)
		if err == nil { // the last one must succeed
			err = w.until(resumeIn, func() error { return c.backUp(0) })
		}
		close(stop)
		working.Wait()
		return err
	})
}

// A backup fails without a quorum, whatever the number of partitions, and the error recommends a next step.
func TestBackupOfTheLastNode(t *testing.T) {
	for partitions := range 3 {
		simulateWith(t, 1, func(w *world) []string {
			defer w.end()
			w.parts = partitions + 1
			if err := w.form(); err != nil {
				return []string{err.Error()}
			}
			w.members[1].stop()
			w.members[2].stop()
			time.Sleep(10 * time.Second) // node 0 notices that it no longer leads
			if _, err := w.backUp(0); err == nil || !strings.Contains(err.Error(), "millrace recover") {
				return []string{fmt.Sprintf("%d partitions: %v", w.parts, err)}
			}
			return nil
		})
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// chains is a set of clients that write causal chains. Each client adds an entry with ID 1-0 to one stream per partition, in order and
// each through a different node, then an entry with ID 2-0, and so on. A stream therefore never has an ID that the previous stream
// lacks.
type chains struct {
	w    *world
	keys [][]string     // stream keys, per client
	done []atomic.Int64 // per client, the newest ID that is in all its streams
	rest time.Duration
	stop chan struct{}

	mu    sync.Mutex
	found []string
	added [][]time.Time // per client, the time at which each ID was in all its streams
}

// withChains runs live on a cluster with the given number of partitions, while chain clients write. The clients pause for rest after
// each entry.
func withChains(t *testing.T, partitions int, rest time.Duration, live func(*world, *chains) error) {
	eachSeed(t, 1, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			const clients = 8
			w.parts = partitions
			if rest == 0 { // such a run lasts only seconds
				w.packEvery = 100 * time.Millisecond
			}
			defer w.end()
			if err := w.form(); err != nil {
				return []string{err.Error()}
			}
			c, stop := w.startChains(clients, rest)
			err := w.withPacks(func() error { return live(w, c) })
			stop()
			if err != nil {
				c.found = append(c.found, err.Error())
			}
			if c.done[0].Load() < 3 {
				c.found = append(c.found, "the clients hardly added anything beside the backups")
			}
			return c.found
		})
	})
}

// startChains starts the given number of chain clients.
func (w *world) startChains(clients int, rest time.Duration) (c *chains, stop func()) {
	c = &chains{w: w, keys: make([][]string, clients), done: make([]atomic.Int64, clients), added: make([][]time.Time, clients), rest: rest, stop: make(chan struct{})}
	var adding sync.WaitGroup
	for i := range c.keys {
		c.keys[i] = keyOfEach(w.parts, fmt.Sprint("client", i, "-"))
		adding.Go(func() { c.add(i) })
	}
	return c, sync.OnceFunc(func() {
		close(c.stop)
		adding.Wait()
	})
}

// before returns, per client, the number of IDs that were in all its streams before t.
func (c *chains) before(t time.Time) (counts []int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, times := range c.added {
		n, _ := slices.BinarySearchFunc(times, t, time.Time.Compare)
		counts = append(counts, int64(n))
	}
	return counts
}

func (c *chains) add(client int) {
	through := make([]*conn, nodes)
	defer func() {
		for _, c := range through {
			if c != nil {
				c.Close()
			}
		}
	}()
	at := client
	for n := int64(1); ; n++ {
		for _, key := range c.keys[client] {
			time.Sleep(c.rest)
			for added := false; !added; at++ {
				if isClosed(c.stop) {
					return
				}
				node := at % nodes
				var err error
				if through[node] == nil {
					through[node], err = c.w.connect(node)
				}
				if err == nil {
					_, err = workload.One(through[node], "XADD", key, fmt.Sprint(n, "-0"), "f", "v")
				}
				var reply workload.Error
				switch isReply := errors.As(err, &reply); {
				case err == nil || isReply && strings.Contains(string(reply), "equal or smaller"): // an earlier attempt succeeded
					added = true
				case !isReply && through[node] != nil:
					through[node].Close()
					through[node] = nil
					fallthrough
				default:
					time.Sleep(20 * time.Millisecond)
				}
			}
		}
		c.done[client].Store(n)
		c.mu.Lock()
		c.added[client] = append(c.added[client], time.Now())
		c.mu.Unlock()
	}
}

// backUp takes a backup from a node and records any violations in it.
func (c *chains) backUp(node int) error {
	acknowledged := make([]int64, len(c.keys))
	for i := range c.done {
		acknowledged[i] = c.done[i].Load()
	}
	states, err := c.w.backUp(node)
	if err != nil {
		return err
	}
	c.check(states, acknowledged)
	return nil
}

// check records any violations in the states of a recovery point. acknowledged holds, per client, the number of IDs that were in all
// its streams before that point.
func (c *chains) check(states []*keyspace.State, acknowledged []int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, keys := range c.keys {
		has := make([]int64, len(keys))
		for p, key := range keys {
			for _, state := range states {
				has[p] += lastIn(state, key) // the key is in exactly one state
			}
		}
		falling := slices.IsSortedFunc(has, func(a, b int64) int { return int(b - a) })
		if least := has[len(has)-1]; !falling || has[0] > least+1 || least < acknowledged[i] {
			c.found = append(c.found, fmt.Sprintf("a backup has %v of client %d, which had added %d to all before", has, i, acknowledged[i]))
		}
	}
}

// keyOfEach returns one key per partition.
func keyOfEach(partitions int, prefix string) []string {
	keys := make([]string, partitions)
	for n, missing := 0, partitions; missing > 0; n++ {
		name := fmt.Sprint(prefix, n)
		if p := int(keyspace.Slot([]byte(name))) * partitions / keyspace.Slots; keys[p] == "" {
			keys[p] = name
			missing--
		}
	}
	return keys
}

func lastIn(state *keyspace.State, key string) int64 {
	k, _ := state.DB(0).Get([]byte(key), 0)
	if k == nil {
		return 0
	}
	s, err := k.Stream()
	if err != nil {
		return -1
	}
	return int64(s.LastID().Ms)
}

// backUp takes a backup from a node and returns the partition states in it.
func (w *world) backUp(node int) ([]*keyspace.State, error) {
	file, err := w.backupFile(node)
	if err != nil {
		return nil, err
	}
	return statesIn(file)
}

func (w *world) backupFile(node int) (string, error) {
	c, err := w.connect(node)
	if err != nil {
		return "", err
	}
	defer c.Close()
	return backupFrom(c)
}

func backupFrom(c *conn) (string, error) {
	id, err := workload.One(c, "MILLRACE", "BACKUP")
	if err != nil {
		return "", err
	}
	var file strings.Builder
	for part := any("first"); part != ""; {
		if part, err = workload.One(c, "MILLRACE", "BACKUP", fmt.Sprint(id)); err != nil {
			return "", err
		}
		fmt.Fprint(&file, part)
	}
	return file.String(), nil
}
