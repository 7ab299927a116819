package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/integration/chaos/history"
	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/backuptest"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/partitions/fsm"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/storage/vfs"
)

const bucketPath = "bucket"

// bucket is a backup store shared by all nodes of all clusters.
type bucket struct {
	*vfs.Mem
	keys  backup.Keys   // keys of an encrypted archive
	over  chan struct{} // closed at the end of the test
	mu    sync.Mutex    // guards the fields below
	rng   *rand.Rand
	flaky bool            // some requests fail, arrive late, or lose their responses
	watch func(op vfs.Op) // called before each request; may be nil

	unlisted atomic.Bool // listings are denied
}

// archives gives a cluster a bucket, and enables log archiving to it.
func (w *world) archives(tune func(*config.Config)) {
	w.bucket = &bucket{Mem: vfs.NewMem(), over: make(chan struct{}), rng: rand.New(rand.NewPCG(w.seed, 1))}
	if err := w.bucket.MkdirAll(bucketPath, 0o700); err != nil {
		w.t.Fatal(err)
	}
	w.tune = func(c *config.Config) {
		c.BackupTo, c.BackupLog = bucketPath, true
		if tune != nil {
			tune(c)
		}
	}
}

// encrypts is like archives with an encrypted archive. Each node has the private key.
func (w *world) encrypts(tune func(*config.Config)) {
	keyFile := backuptest.KeyFile(w.t)
	w.archives(func(c *config.Config) {
		c.BackupKey, c.BackupKeyFile = backuptest.PublicKey, keyFile
		if tune != nil {
			tune(c)
		}
	})
	keys, err := backup.ReadKeys(keyFile)
	if err != nil {
		w.t.Fatal(err)
	}
	w.bucket.keys = keys
}

// files returns the paths of the files, in the bucket or its directories, whose relative paths match pattern.
func (b *bucket) files(pattern string) (paths []string) {
	dir, name := path.Split(pattern)
	dirs := []string{bucketPath}
	if dir != "" {
		dirs = b.files(path.Clean(dir))
	}
	for _, dir := range dirs {
		names, _ := b.ReadDir(dir) // fails for a regular file
		for _, n := range names {
			if matches, _ := path.Match(name, n); matches {
				paths = append(paths, path.Join(dir, n))
			}
		}
	}
	return paths
}

// delete removes the files that match pattern. At least one file must match.
func (b *bucket) delete(pattern string) (err error) {
	paths := b.files(pattern)
	if len(paths) == 0 {
		return fmt.Errorf("the bucket has no %s", pattern)
	}
	for _, p := range paths {
		err = errors.Join(err, b.Remove(p))
	}
	return err
}

// makeStandalone turns a world that has not started into a standalone node.
func (w *world) makeStandalone() { w.standalone, w.nodes, w.members = true, 1, w.members[:1] }

// standby returns a second cluster with the same settings, which runs as a standby once it is formed. With 0 machines it is a
// standalone node.
func (w *world) standby(name string, machines int) *world {
	s := &world{
		t: w.t, seed: w.seed, rng: w.rng, network: w.network, trace: w.trace, parts: 1, name: name, bucket: w.bucket, standalone: machines == 0,
		snapshotBytes: w.snapshotBytes, segmentBytes: w.segmentBytes, compareEvery: w.compareEvery,
		tune: func(c *config.Config) {
			w.tune(c)
			c.Follow = true
		},
	}
	s.grow(max(machines, 1))
	return s
}

func (b *bucket) set(flaky bool, watch func(vfs.Op)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.flaky, b.watch = flaky, watch
}

// backups returns the process's view of the bucket.
func (p *process) backups() vfs.FS {
	b := p.m.w.bucket
	if b == nil {
		return nil
	}
	return vfs.WithFaults(b.Mem, func(op vfs.Op) error {
		if p.dead.Load() || p.m.w.bucketDown.Load() {
			return syscall.EHOSTUNREACH
		}
		b.mu.Lock()
		dice, late, flaky, watch := b.rng.IntN(12), time.Duration(b.rng.Int64N(int64(20*time.Second))), b.flaky, b.watch
		b.mu.Unlock()
		if watch != nil {
			watch(op)
		}
		switch {
		case op.Kind == vfs.OpReadDir && b.unlisted.Load():
			return syscall.EACCES
		case !flaky:
		case op.Kind == vfs.OpRename && dice == 0: // the request arrives even if its sender has died
			select {
			case <-time.After(late):
			case <-b.over:
			case <-p.stopping: // the node would abandon its shutdown, as for a stalled disk
			}
		case (op.Kind == vfs.OpRename || op.Kind == vfs.OpSyncDir) && dice == 1: // fail either before or after the rename
			return syscall.ECONNRESET
		}
		return nil
	})
}

func (b *bucket) location() archive.Location {
	return archive.Location{Address: bucketPath, Keys: b.keys, Options: store.Options{FS: b.Mem, Writer: "test"}}
}

// heads returns the headers of all files in the only archive. It reads each file in full, and checks that every entry appears exactly
// once.
func (b *bucket) heads() (all []*chain.Head, err error) {
	ctx := context.Background()
	a, err := b.location().Find(ctx, "")
	if err != nil {
		return nil, err
	}
	l, err := a.List(ctx, 0)
	var before *chain.Head
	for number := l.First; err == nil && number <= l.Last; number++ {
		f, err := a.Read(ctx, number, before)
		if err != nil {
			return nil, err
		}
		if before != nil && f.Gap == "" {
			ends := before.Ends()
			if f.TakesOver() {
				ends = before.Reached.At
			}
			for _, s := range f.Partitions {
				if s.After != ends[s.Number] || !f.Reached.At.Covers(before.Reached.At) {
					return nil, fmt.Errorf("file %d has partition %d behind %d, which has ended at %d", number, s.Number, s.After, ends[s.Number])
				}
			}
		}
		before, all = &f.Head, append(all, &f.Head)
	}
	return all, err
}

// restoreTo returns the states and the time of a recovery point in an archive. id may be "" if there is only one archive.
func (w *world) restoreTo(id string, to offline.Target) ([]*keyspace.State, *offline.Past, error) {
	a, err := w.bucket.location().Find(context.Background(), id)
	if err != nil {
		return nil, nil, err
	}
	past, err := offline.RestoreToPoint(context.Background(), a, to, offline.PastOptions{Table: control.NewTable(), Scratch: w.t.TempDir(), Progress: func(time.Time) {}})
	if err != nil {
		return nil, nil, err
	}
	file, err := io.ReadAll(past)
	if err = errors.Join(err, past.Close()); err != nil {
		return nil, nil, err
	}
	if _, err := offline.ExamineBackup(strings.NewReader(string(file))); err != nil {
		return nil, nil, err
	}
	states, err := statesIn(string(file))
	return states, past, err
}

// statesIn returns the states in a backup, without their cold entries.
func statesIn(file string) (states []*keyspace.State, err error) {
	b, err := backup.NewReader(strings.NewReader(file))
	if err != nil {
		return nil, err
	}
	for range b.Head().Partitions {
		if _, _, err := b.Partition(); err != nil {
			return nil, err
		}
		state, err := fsm.StateIn(tiered.NewImport(nil).Without(b, backup.KindPack))
		if err != nil {
			return nil, err
		}
		states = append(states, state)
	}
	return states, nil
}

// overview returns a node's report on itself and its cluster.
func (w *world) overview(node int) (r overview.Report, err error) {
	err = w.with(node, func(c workload.Conn) error {
		r, err = workload.Overview(c)
		return err
	})
	return r, err
}

// shows waits until the first node's overview has a warning of the given kind or, if kind is "", no warning about the archive.
func (w *world) shows(within time.Duration, kind overview.Kind) error {
	return w.until(within, func() error {
		r, err := w.overview(0)
		has := overview.Kind("")
		for _, i := range r.Findings {
			if i.Kind == kind || kind == "" && (i.Kind == "archive-late" || i.Kind == overview.StandbyLate) {
				has = i.Kind
			}
		}
		if err == nil && has != kind {
			err = fmt.Errorf("want the finding %q: %s %+v", kind, r.Sentence, r.Archive())
		}
		return err
	})
}

// backedUp waits until there is a backup that a standby can start from.
func (w *world) backedUp() error {
	return w.until(startTimeout, func() error {
		_, err := w.bucket.location().Find(context.Background(), "")
		return err
	})
}

// admin sends a node a MILLRACE subcommand, which may take minutes.
func (w *world) admin(node int, args ...string) (string, error) {
	c, err := w.connect(node)
	if err != nil {
		return "", err
	}
	defer c.Close()
	c.patience = 5 * time.Minute
	reply, err := workload.One(c, append([]string{"MILLRACE"}, args...)...)
	w.trace.note("%s%d: %v: %v %v", w.name, node, args, reply, err)
	return fmt.Sprint(reply), err
}

// retryAdmin sends a MILLRACE subcommand to each node in turn, until it succeeds or is reported as already done.
func (w *world) retryAdmin(done string, args ...string) error {
	try := 0
	return w.until(10*time.Minute, func() error {
		try++
		_, err := w.admin(try%w.nodes, args...)
		if err != nil && strings.Contains(err.Error(), done) {
			return nil
		}
		if err != nil {
			time.Sleep(time.Second)
		}
		return err
	})
}

// same waits until all nodes of the given clusters, which must replicate all keys, hold the same keys.
func same(within time.Duration, all ...*world) error {
	return all[0].until(within, func() error {
		digests := map[string]string{}
		for _, w := range all {
			for i := range w.nodes * commands.Yes(w.nodes <= nodes) {
				reply, err := w.ask(i, "DEBUG", "DIGEST")
				if err != nil {
					return err
				}
				digests[fmt.Sprint("node ", w.name, i)] = fmt.Sprint(reply)
			}
		}
		err := problems(history.Equal(digests))
		if err != nil {
			time.Sleep(time.Second) // a digest reads all keys
		}
		return err
	})
}

func problems(found []string) error {
	if len(found) == 0 {
		return nil
	}
	return errors.New(strings.Join(found, "\n"))
}

// steps runs steps until one fails, and returns the failure.
func steps(all ...func() error) []string {
	if err := workload.InOrder(all...); err != nil {
		return []string{err.Error()}
	}
	return nil
}
