package damage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/inprocess"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestMain(m *testing.M) {
	waittest.RaiseParallelism()
	suite.Tune()
	suite.Serialize()
	os.Exit(m.Run())
}

// site is a node through all its restarts and recoveries.
type site struct {
	t      *testing.T
	disk   *vfs.Mem
	faults func(vfs.Op) error // may be nil
	bucket *vfs.Mem           // the disk of backup-to, or nil
	dir    string
	tune   []func(*config.Config)
	log    servertest.Log

	network *meshtest.Network
	process *inprocess.Process // nil while the node is down
	killed  atomic.Bool        // the process may no longer access the bucket
	*servertest.Client
}

func newSite(t *testing.T, partitions int) *site { return newSiteWith(t, partitions, nil) }

func newSiteWith(t *testing.T, partitions int, faults func(vfs.Op) error) *site {
	s := stoppedSite(t, servertest.InPartitions(partitions))
	s.faults = faults
	must.OK(t, s.start())
	return s
}

// stoppedSite returns a node that has never run. Without settings it is standalone.
func stoppedSite(t *testing.T, tune ...func(*config.Config)) *site {
	s := &site{t: t, disk: vfs.NewMem(), dir: servertest.DataDir, tune: tune, network: meshtest.New()}
	s.log.PrintOnFailure(t)
	t.Cleanup(s.stop)
	return s
}

func (s *site) config() *config.Config {
	c := servertest.Config(servertest.ByHand, servertest.InBubble)
	c.Dir = s.dir
	for _, change := range s.tune {
		change(c)
	}
	return c
}

func (s *site) outside() assembly.Outside {
	o := assembly.Outside{FS: s.disk, Listen: s.network.Listen, Dial: s.network.Dial(s.config().ClusterAddr)}
	if s.faults != nil {
		o.FS = vfs.WithFaults(s.disk, s.faults)
	}
	if s.bucket != nil {
		o.Backups = vfs.WithFaults(s.bucket, func(vfs.Op) error {
			if s.killed.Load() {
				return vfs.ErrStopped
			}
			return nil
		})
	}
	return o
}

func (s *site) logger() *slog.Logger { return slog.New(slog.NewTextHandler(&s.log, nil)) }

// start returns the error with which the node exits before it is ready. Like assembly.Run, it obeys ErrStartAgain.
func (s *site) start() error {
	for {
		if err := s.startOnce(); !errors.Is(err, replication.ErrStartAgain) {
			return err
		}
	}
}

func (s *site) startOnce() error {
	s.killed.Store(false)
	p := inprocess.Launch(inprocess.Open(func(ctx context.Context) (inprocess.Node, error) {
		return assembly.Open(ctx, s.outside(), s.config(), s.logger())
	}))
	select {
	case <-p.Done:
		return p.Err
	case <-p.Ready:
	}
	s.process = p
	s.Client = s.dial()
	return nil
}

func (s *site) dial() *servertest.Client {
	conn, err := s.network.Dial("client:1")(s.t.Context(), s.process.Addr)
	must.OK(s.t, err)
	s.t.Cleanup(func() { conn.Close() })
	return servertest.NewClient(conn)
}

func (s *site) stop() {
	if s.process != nil {
		s.Close()
		if err := s.process.Stop(s.t); err != nil { // it may have halted
			s.t.Logf("the node has ended: %v", err)
		}
		s.process = nil
	}
}

func (s *site) kill() {
	s.killed.Store(true)
	image := s.disk.KillProcess()
	s.stop()
	s.disk = image
}

func (s *site) wantRecoveryAdvised(cause error) {
	s.t.Helper()
	if assembly.EndingOf(cause) != assembly.Damaged || !strings.Contains(cause.Error(), "run millrace recover") {
		s.t.Fatalf("the node exits with ending %d: %v", assembly.EndingOf(cause), cause)
	}
}

// recover does what the message of a start that has failed advises.
func (s *site) recover(cause error) *offline.Recovery {
	s.t.Helper()
	s.wantRecoveryAdvised(cause)
	to := s.dir + "-new"
	report, err := assembly.Recover(s.t.Context(), s.outside(), s.config(), []string{s.dir}, to, s.logger())
	must.OK(s.t, err)
	s.dir = to
	must.OK(s.t, s.start())
	return report
}

func (s *site) run(lines ...string) {
	s.t.Helper()
	for _, line := range lines {
		s.Must(s.t, line)
	}
}

func (s *site) decode(command string, to any) {
	s.t.Helper()
	must.OK(s.t, json.Unmarshal([]byte(s.Must(s.t, command).(string)), to))
}

// warning returns the text of the health warning about pack files, or "".
func (s *site) warning() string { return s.finding("old-entries-damaged") }

func (s *site) overview() (r overview.Report) {
	s.decode("MILLRACE OVERVIEW", &r)
	return r
}

func (s *site) finding(kind overview.Kind) string {
	for _, f := range s.overview().Findings {
		if f.Kind == kind {
			return f.Text
		}
	}
	return ""
}

// awaitWarning waits until the warning contains a text, or has gone if that is "".
func (s *site) awaitWarning(text string) (warning string) {
	s.t.Helper()
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(100 * time.Millisecond) {
		warning = s.warning()
		if strings.Contains(warning, text) && (text == "") == (warning == "") {
			return warning
		}
	}
	s.t.Fatalf("health says %q, want %q", warning, text)
	return ""
}

// await waits for a condition, for five minutes of simulated time.
func (s *site) await(what string, done func() bool) {
	s.t.Helper()
	for began := time.Now(); !done(); time.Sleep(time.Second) {
		if time.Since(began) > 5*time.Minute {
			s.t.Fatalf("timed out waiting until %s; health says %+v", what, s.overview().Findings)
		}
	}
}

func (s *site) lost() (list stats.LostList) {
	s.decode("MILLRACE LOST", &list)
	return list
}

// dropLost does what millrace drop-lost does.
func (s *site) dropLost() stats.LostList {
	s.t.Helper()
	list := s.lost()
	if n := s.Must(s.t, "MILLRACE LOST DROP "+list.Digest); n != int64(list.Entries) {
		s.t.Errorf("%v entries were dropped, but %d were listed", n, list.Entries)
	}
	return list
}

func (s *site) backUp() error {
	id := s.Must(s.t, "MILLRACE BACKUP FAST")
	for {
		switch part := s.Do(s.t, fmt.Sprint("MILLRACE BACKUP ", id)).(type) {
		case resptest.Error:
			return part
		case string:
			if part != "" {
				continue
			}
		}
		return nil
	}
}

func (s *site) packFiles() (paths []string) {
	names, _ := s.disk.ReadDir(filepath.Join(s.dir, "packs")) // there may be none yet
	for _, name := range names {
		if filepath.Ext(name) == ".packs" {
			paths = append(paths, filepath.Join(s.dir, "packs", name))
		}
	}
	return paths
}

// edit changes up to n bytes of a file.
func (s *site) edit(path string, offset int64, n int, change func([]byte)) {
	f, err := s.disk.OpenFile(path, os.O_RDWR, 0)
	must.OK(s.t, err)
	defer f.Close()
	b := make([]byte, n)
	n, _ = f.ReadAt(b, offset) // the file may end earlier
	change(b[:n])
	_, err = f.WriteAt(b[:n], offset)
	must.OK(s.t, errors.Join(err, f.Sync()))
}

func (s *site) flipBit(path string, offset int64) {
	s.edit(path, offset, 1, func(b []byte) { b[0] ^= 4 })
}

// harm flips a bit of a file, erases a page of it, or deletes it.
func (s *site) harm(rng *rand.Rand, path string) {
	s.t.Helper()
	size := must.Get(s.disk.Stat(path))(s.t).Size()
	switch offset := rng.Int64N(size); rng.IntN(3) {
	case 0:
		s.t.Logf("a bit flips in %s at %d", path, offset)
		s.flipBit(path, offset)
	case 1:
		s.t.Logf("the page of %s at %d is erased", path, offset)
		s.edit(path, offset&^4095, 4096, func(b []byte) { clear(b) })
	default:
		s.t.Logf("%s is deleted", path)
		must.OK(s.t, s.disk.Remove(path))
	}
}

// packs opens the pack files as they are now.
func (s *site) packs() *packs.Store {
	return must.Get(packs.OpenReadOnly(s.disk.KillProcess(), s.dir))(s.t)
}

// entry is an entry of a reply.
type entry struct {
	id     string
	fields []any
}

// entriesOf returns the entries of a reply of XRANGE.
func entriesOf(reply any) (all []entry) {
	list, _ := reply.([]any)
	for _, e := range list {
		fields, _ := e.([]any)[1].([]any)
		all = append(all, entry{e.([]any)[0].(string), fields})
	}
	return all
}

// deliveredIn returns the entries of a reply of XREADGROUP for one stream.
func deliveredIn(reply any) []entry {
	if list, _ := reply.([]any); len(list) > 0 {
		return entriesOf(list[0].([]any)[1])
	}
	return nil
}
