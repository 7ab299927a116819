package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/faultnet"
	"github.com/millrace-io/millrace/integration/chaos/workload"
)

// keepPacking keeps moving entries to disk. stop returns an error unless most were cold.
func (r *round) keepPacking() (stop func() error) {
	end := workload.KeepCold(r.seed, 200*time.Millisecond, r.connect)
	return func() error {
		samples := end()
		r.t.Log(samples)
		return samples.Check()
	}
}

// breakFetching lets a follower fall so far behind that it needs a snapshot and its packs. While the follower fetches them, a node is
// killed or frozen.
func (n *nemesis) breakFetching() error {
	c, away := n.cluster, n.follower()
	c.members[away].kill()
	for range 3 { // the log is retained back to the second newest snapshot
		client := c.client((away + 1) % len(c.members))
		for range 13 { // more than snapshot-log-bytes and a segment
			_ = client.Set(context.Background(), "filler", strings.Repeat("x", 1<<20), 0).Err() // there may be no leader yet
		}
		_ = errors.Join(client.Del(context.Background(), "filler").Err(), client.Close())
		n.wait(1500*time.Millisecond, 2*time.Second) // let the other nodes take snapshots
	}
	for i := range c.members {
		c.set(i, away, faultnet.Faults{Delay: 50 * time.Millisecond})
	}
	leader, started := n.leader(), make(chan error, 1)
	go func() { started <- c.members[away].start() }()
	n.wait(300*time.Millisecond, 1500*time.Millisecond)
	if n.rng.IntN(3) == 0 {
		_ = n.freeze(leader)
	} else {
		_ = n.kill(leader)
	}
	return errors.Join(c.heal(), <-started)
}

// rotPacks flips bits in the pack files of one node, and deletes some of them. The node must repair them automatically.
func (n *nemesis) rotPacks() error {
	node := n.rng.IntN(len(n.cluster.members))
	m := n.cluster.members[node]
	if n.rng.IntN(2) == 0 {
		m.kill()
	}
	files, _ := filepath.Glob(filepath.Join(m.dir, "packs", "*.packs"))
	for _, path := range files {
		if err := rotFile(path, n.rng); err != nil && !errors.Is(err, os.ErrNotExist) { // the node also deletes files
			return err
		}
	}
	if err := n.cluster.heal(); err != nil {
		return err
	}
	client := n.cluster.adminClient(node)
	defer client.Close()
	for began := time.Now(); ; {
		err := client.Do(context.Background(), "DEBUG", "DIGEST").Err() // reads all entries
		info, failed := client.Info(context.Background(), "persistence").Result()
		if err == nil && strings.Contains(info, "pack_damaged:0\r") {
			return nil
		}
		if time.Since(began) > resumeIn || n.cluster.tick() != nil {
			return fmt.Errorf("node %d is not mended: %v\n%s", node, errors.Join(err, failed), info)
		}
	}
}

func rotFile(path string, rng *rand.Rand) error {
	if rng.IntN(4) == 0 {
		return os.Remove(path)
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	// A file is at least one page long, and its records are at the start.
	b, at := make([]byte, 1), rng.Int64N(4096)
	if _, err := f.ReadAt(b, at); err != nil {
		return nil // the node has deleted the file and freed its blocks
	}
	b[0] ^= 1 << rng.IntN(8)
	_, err = f.WriteAt(b, at)
	return err
}
