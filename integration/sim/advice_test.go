package sim

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

// advice is a test case for a message that recommends an action to the operator.
type advice struct {
	name       string
	standalone bool
	within     time.Duration // backup-log-within
	// cause creates the situation. s is a standalone standby that has not started.
	cause func(w, s *world) error
	// wantText is text from the message, which may appear in the overview, a reply or the log.
	wantText string
	// follow performs the recommended action, and returns the cluster that must then accept writes.
	follow func(w, s *world) (*world, error)
}

func healing(w, _ *world) (*world, error) { return w, w.heal() }

func commanding(args ...string) func(w, _ *world) (*world, error) {
	return func(w, _ *world) (*world, error) {
		_, err := w.ask(0, args...)
		return w, err
	}
}

func losingTheBucket(w, _ *world) error {
	w.bucketDown.Store(true)
	return nil
}

// losingTheChain restarts the node with an empty archive location.
func losingTheChain(w, _ *world) error {
	w.end()
	return errors.Join(w.bucket.Rename(bucketPath, "real"), w.bucket.MkdirAll(bucketPath, 0o700), w.heal())
}

func TestPromoteNamesALostFileAndItsRemedies(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of a takeover; see TestStandbyBeginsAgain")
	for _, name := range []string{"put it back", "new archive", "later backup", "damaged backup"} {
		t.Run(name, func(t *testing.T) {
			withStandby(t, nil, func(w, s *world) []func() error {
				var lost string
				archived := sleep(10 * time.Second)
				all := []func() error{s.form, w.setting("before"), archived, func() error {
					s.bucketDown.Store(true)
					return nil
				}, w.setting("missed"), archived, func() error {
					lost = slices.Max(w.bucket.files("log-*/0*"))
					return nil
				}, w.setting("last"), archived}
				if strings.HasSuffix(name, "backup") {
					all = append(all, w.adminStep("BACKUP", "NOW"), archived)
				}
				all = append(all, func() (err error) {
					w.end()
					defer s.bucketDown.Store(false)
					if name == "damaged backup" {
						err = flipBit(w.bucket, slices.Max(w.bucket.files("*.backup")), -3)
					}
					return errors.Join(err, w.bucket.Rename(lost, "lost"))
				})
				kept := "last"
				switch name {
				case "put it back":
					all = append(all, s.adminFails("put it back", "PROMOTE"), func() error { return w.bucket.Rename("lost", lost) }, s.adminStep("PROMOTE"))
				case "later backup":
					all = append(all, s.adminFails("from a later backup", "PROMOTE"), archived, s.adminStep("PROMOTE"))
				default:
					all = append(all, s.adminFails("lacks the writes after", "PROMOTE"), sleep(3*time.Minute),
						s.adminFails("--new-archive, which loses", "PROMOTE", "FORCE"), s.adminStep("PROMOTE", "NEWARCHIVE"))
					kept = "before"
				}
				return append(all, s.setting("new"), func() error { return s.has(kept, "1") })
			})
		})
	}
}

func stallingASplit(w, _ *world) error {
	w.members[2].stop()
	time.Sleep(3 * time.Second) // it may have been the leader of the meta group
	_, err := w.admin(0, "SPLIT", "0")
	return err
}

var advices = []advice{
	{name: "full disk", standalone: true, wantText: "Free up disk space", follow: healing, cause: func(w, _ *world) error {
		w.members[0].disk.SetLimit(1)
		return nil
	}},
	{name: "maxmemory", standalone: true, wantText: "raise maxmemory", follow: commanding("CONFIG", "SET", "maxmemory", "0"), cause: func(w, _ *world) error {
		_, err := w.ask(0, "CONFIG", "SET", "maxmemory", "1")
		return err
	}},
	{name: "no majority", wantText: "Start the nodes that are down", follow: healing, cause: func(w, _ *world) error { return w.kill(1, 2) }},
	{name: "stalled split, start the node", wantText: "cannot finish its split or merge: node n2:6379 is down", cause: stallingASplit,
		follow: func(w, _ *world) (*world, error) { return w, errors.Join(w.heal(), w.atRest()) }},
	{name: "stalled split, cancel", wantText: "run millrace cluster cancel", cause: stallingASplit, follow: func(w, _ *world) (*world, error) {
		_, err := w.admin(0, "CANCEL")
		return w, errors.Join(err, w.atRest(), w.heal())
	}},
	{name: "no bucket, repair it", standalone: true, within: 6 * time.Second, wantText: "Restore access to backup-to", cause: losingTheBucket,
		follow: func(w, _ *world) (*world, error) {
			w.bucketDown.Store(false)
			return w, nil
		}},
	{name: "no bucket, remove the limit", within: 6 * time.Second, wantText: "backup-log-within", cause: losingTheBucket,
		follow: commanding("CONFIG", "SET", "backup-log-within", "0")},
	{name: "no chain, mount it", standalone: true, within: 6 * time.Second, wantText: "Restore access to the archive", cause: losingTheChain,
		follow: func(w, _ *world) (*world, error) {
			return w, errors.Join(w.bucket.Rename(bucketPath, "empty"), w.bucket.Rename("real", bucketPath))
		}},
	{name: "no chain, begin another", within: 6 * time.Second, wantText: "promote --new-archive", cause: losingTheChain,
		follow: commanding("MILLRACE", "PROMOTE", "NEWARCHIVE")},
	{name: "replaced", standalone: true, wantText: "Keep this cluster's data directories",
		cause: func(w, s *world) error {
			return errors.Join(s.form(), s.retryAdmin("already the primary", "PROMOTE", "FORCE"))
		},
		follow: func(w, s *world) (*world, error) {
			w.end()
			home := w.standby("home", 0)
			return home, workload.InOrder(home.form, func() error { return s.retryAdmin("already a standby", "DEMOTE") }, func() error { return home.retryAdmin("already the primary", "PROMOTE") })
		}},
	{name: "a standalone standby meets a split", wantText: "restart this node with cluster-addr",
		cause: func(w, s *world) error {
			err := s.form()
			_, failed := w.admin(0, "SPLIT", "0")
			return errors.Join(err, failed, w.atRest())
		},
		follow: func(w, s *world) (*world, error) {
			s.end()
			s.standalone = false
			return s, workload.InOrder(s.heal, func() error { return w.switchOverTo(s) })
		}},
	{name: "damaged side.json", standalone: true, wantText: "millrace recover copies its data",
		cause: func(w, s *world) error {
			if err := workload.InOrder(s.form, func() error { return w.switchOverTo(s) }); err != nil {
				return err
			}
			s.end()
			m := s.members[0]
			err := flipBit(m.disk, "data/side.json", 20)
			m.start()
			m.process.doomed.Store(true)
			return err
		},
		follow: func(w, s *world) (*world, error) {
			s.end()
			m := s.members[0]
			s.tune = func(c *config.Config) { c.Dir = "recovered" }
			_, err := assembly.Recover(context.Background(), assembly.Outside{FS: m.disk}, m.config(), []string{"data"}, "recovered", w.trace.logger("recover"))
			return s, errors.Join(err, s.heal(), s.has("first", "1"))
		}},
}

// flipBit flips a bit in the byte at offset in a file. A negative offset counts from the end.
func flipBit(fs vfs.FS, path string, offset int64) error {
	f, err := fs.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if size, _ := f.Size(); offset < 0 {
		offset += size
	}
	b := make([]byte, 1)
	if _, err := f.ReadAt(b, offset); err != nil {
		return err
	}
	b[0] ^= 1
	_, err = f.WriteAt(b, offset)
	return errors.Join(err, f.Sync())
}

// awaitMessage waits until words appear in the first node's overview, in one of its error replies, or in any node's log.
func (w *world) awaitMessage(words string) error {
	return w.until(2*time.Minute, func() error {
		time.Sleep(time.Second)
		_, refused := w.ask(0, "SET", "advice", filler)
		r, _ := w.overview(0) // if the node is down, only its log is checked
		if text := fmt.Sprint(r.Findings, r.Nodes, refused); !strings.Contains(text, words) && !w.trace.contains(words) {
			return fmt.Errorf("no message says %q: %s, %v", words, r.Sentence, refused)
		}
		return nil
	})
}

// When a message recommends an action, taking that action makes the cluster accept writes again, with its data intact.
func TestAdviceWorks(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation; see TestSim and the shorter archive tests")
	for _, a := range advices {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			simulateWith(t, 1, func(w *world) []string {
				w.compareEvery = time.Hour
				if a.standalone {
					w.makeStandalone()
				}
				w.archives(func(c *config.Config) { c.BackupLogWithin = a.within })
				s := w.standby("s", 0)
				defer w.end()
				defer s.end()
				serves := w
				defer func() { serves.end() }()
				return steps(w.form, w.backedUp,
					func() error {
						err := w.set("before", "1")
						time.Sleep(10 * time.Second) // wait for the write to be archived
						return err
					},
					func() error { return a.cause(w, s) },
					func() error { return w.awaitMessage(a.wantText) },
					func() (err error) {
						serves, err = a.follow(w, s)
						return err
					},
					func() error { return errors.Join(serves.resumed(), serves.has("before", "1")) },
				)
			})
		})
	}
}
