package chaos

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/integration/node"
)

var withBackups = flag.Bool("backups", false, "also take backups while there are faults, and restore them")

// maxRestored is the maximum number of backups restored per round.
const maxRestored = 3

// backups takes backups of a cluster under faults. It is the only writer of its counter key, so the counter identifies each backup's
// point in time.
type backups struct {
	*round
	dir          string
	tried, acked int64 // number of INCRs sent and acknowledged
	kept         []backup
}

// backup is a backup file and the valid range of its counter.
type backup struct {
	file            string
	lowest, highest int64
}

func newBackups(r *round) *backups {
	return &backups{round: r, dir: filepath.Join(filepath.Dir(r.cluster.members[0].dir), "backups-"+r.name)}
}

func (b *backups) counter() string { return b.name + ":backups" }

// run takes backups back to back until ctx is done. Backups may fail, because nodes are being killed.
func (b *backups) run(ctx context.Context) error {
	if err := os.Mkdir(b.dir, 0o700); err != nil {
		return err
	}
	rng := rand.New(rand.NewPCG(b.seed, 3))
	for ctx.Err() == nil {
		at := b.pickNode(rng)
		c := b.cluster.connect(at)
		b.tried++
		if n, err := workload.One(c, "INCR", b.counter()); err == nil {
			b.acked = n.(int64)
		}
		_ = c.Close()
		file := filepath.Join(b.dir, strconv.FormatInt(b.tried, 10))
		least := b.acked
		cmd := exec.CommandContext(ctx, node.Program(b.t), "backup", "--addr", b.cluster.members[at].addr, "--to", file, "--wait", "3s")
		if cmd.Run() == nil {
			b.kept = append(b.kept, backup{file, least, b.tried})
		}
		b.cluster.pause(rng, nil, 100*time.Millisecond, 300*time.Millisecond)
	}
	return nil
}

// check restores the latest backups and returns the violations.
func (b *backups) check() (found []string) {
	b.t.Logf("-seed %d: %d backups of %d", b.seed, len(b.kept), b.tried)
	for _, one := range b.kept[max(0, len(b.kept)-maxRestored):] {
		n, err := b.restored(one.file)
		if err != nil || n < one.lowest || n > one.highest {
			found = append(found, fmt.Sprintf("backup %s has %d, want %d to %d: %v", one.file, n, one.lowest, one.highest, err))
		}
	}
	if len(found) == 0 {
		_ = os.RemoveAll(b.dir)
	}
	return found
}

// restored starts a node from a backup, and returns its counter.
func (b *backups) restored(file string) (int64, error) {
	dir := file + "-restored"
	if out, err := exec.Command(node.Program(b.t), "restore", file, "--dir", dir).CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%w: %s", err, out)
	}
	p, err := node.Serve(node.Program(b.t), dir)
	if err != nil {
		return 0, err
	}
	defer p.Kill()
	c := redis.NewClient(&redis.Options{Addr: p.Addr, ReadTimeout: patience})
	defer c.Close()
	n, err := c.Get(context.Background(), b.counter()).Int64()
	if err == redis.Nil {
		err = nil
	}
	return n, err
}
