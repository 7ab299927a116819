package sim

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/migrate/export"
	"github.com/millrace-io/millrace/storage/vfs"
)

// stall makes commands for shards fail while it is on, which leaves their work undone.
type stall struct{ on atomic.Bool }

func (s *stall) install(m *member, names ...string) {
	if m.table == nil {
		m.table = commandstest.TableAt(feature.Newest)
	}
	for _, name := range names {
		cmd := m.table.Routed(name)
		run := cmd.Run
		cmd.Run = func(c *commands.Call) error {
			if s.on.Load() {
				return errors.New("ERR stalled by the test")
			}
			return run(c)
		}
	}
}

func (s *stall) set(on bool) func() error {
	return func() error {
		s.on.Store(on)
		return nil
	}
}

func partitionedNode(w *world) {
	w.makeStandalone()
	w.parts = 3
}

// readsByID returns a step in which XREAD, XRANGE and XREVRANGE return n entries of the topic.
func (w *world) readsByID(n int) func() error {
	return func() error {
		for _, line := range []string{"XRANGE c - +", "XREVRANGE c + -"} {
			reply, err := w.ask(0, strings.Fields(line)...)
			if entries, _ := reply.([]any); len(entries) != n {
				return fmt.Errorf("%s: got %v (%v), want %d entries", line, reply, err, n)
			}
		}
		if ids, err := w.readIDs(0, "XREAD STREAMS c 0"); len(ids) != n {
			return fmt.Errorf("XREAD: got %v (%v), want %d entries", ids, err, n)
		}
		return nil
	}
}

// settles returns a step that waits for the end of a change, without sending a command.
func (w *world) settles(s *topicSteps) func() error {
	return func() error {
		return w.until(resumeIn, func() error {
			if !s.settled.Load() {
				return errors.New("the change is unfinished")
			}
			return nil
		})
	}
}

// afterSurvey waits until the floors have been raised, and the next survey of the topics is 400 ms away.
func afterSurvey() error {
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(2100 * time.Millisecond)))
	return nil
}

func TestFullDiskServesATopicUpToTheLowestFloor(t *testing.T) {
	inCluster(t, partitionedNode, func(w *world) []func() error {
		fill := func() error {
			w.members[0].disk.SetLimit(1)
			for range 100 {
				if _, err := w.ask(0, "SET", "filler", filler); err != nil {
					return nil
				}
			}
			return errors.New("the full disk accepts writes")
		}
		return []func() error{
			w.expect(0, createTopic, "OK"), w.addsTo(0, 0, 1, 2), afterSurvey,
			w.addsTo(0, 1), fill, sleep(2 * time.Second),
			w.expect(0, "XLEN c", "4"), w.readsByID(3),
			w.heal, sleep(time.Minute), w.readsByID(4),
		}
	})
}

func archivingNode(w *world) {
	partitionedNode(w)
	w.archives(nil)
}

// withStandby returns one step that starts the standby s, and runs the given steps.
func (w *world) withStandby(s *world, all ...func() error) []func() error {
	return []func() error{func() error {
		defer s.end()
		return workload.InOrder(append([]func() error{w.backedUp, s.form}, all...)...)
	}}
}

// stopsBefore returns a step that stops the primary once the standby s has caught up.
func (w *world) stopsBefore(s *world) func() error {
	return func() error {
		err := same(time.Minute, w, s)
		w.end()
		time.Sleep(time.Minute)
		return err
	}
}

func (w *world) becomesPrimary() error {
	_, err := w.admin(0, "PROMOTE")
	return err
}

// The pause keeps the primary from raising the floors to its last entry.
func TestStandbyServesATopicUpToTheLowestFloor(t *testing.T) {
	inCluster(t, archivingNode, func(w *world) []func() error {
		s := w.standby("s", 0)
		return w.withStandby(s,
			w.expect(0, createTopic, "OK"), w.expect(0, "XGROUP CREATE c g 0", "OK"), w.addsTo(0, 0, 1, 2), afterSurvey,
			w.addsTo(0, 1), w.expect(0, "CLIENT PAUSE 600000 WRITE", "OK"), w.stopsBefore(s),
			s.expect(0, "XLEN c", "4"), s.readsByID(3), s.expect(0, "XADD c * k 1", "READONLY"),
			s.becomesPrimary, s.readsByID(4), s.addsTo(0, 3), s.delivers(0, "ann", 5))
	})
}

func TestPromotedStandbyFinishesATopicChange(t *testing.T) {
	var shards stall
	inCluster(t, func(w *world) {
		archivingNode(w)
		shards.install(w.members[0], commands.ShardSync, commands.ShardUpdate)
	}, func(w *world) []func() error {
		s := w.standby("s", 0)
		observer := observeTopicSteps(s.members[0])
		shards.install(s.members[0], commands.ShardSync, commands.ShardUpdate)
		caughtUp := func() error {
			defer observer.settled.Store(false)
			return same(time.Minute, w, s)
		}
		return w.withStandby(s,
			w.expect(0, createTopic, "OK"), w.addsTo(0, 0, 1, 2, 3), caughtUp,
			shards.set(true), w.expect(0, "XGROUP CREATE c g 0", "UNCERTAIN"), w.stopsBefore(s), shards.set(false),
			s.becomesPrimary, s.settles(observer), s.delivers(0, "ann", 4))
	})
}

// A backup holds a change that has reached no shard. Check and export show its result, and a restored node finishes it.
func TestRestoredNodeFinishesATopicChange(t *testing.T) {
	for _, row := range []struct {
		name, line    string
		keys, entries int
		exported      string
		check         func(w *world) error
	}{
		{"create", "XQ.TOPIC d", 2, 4, `"key": "d", "length": 0`, func(w *world) error { return w.expect(0, "XLEN d", "0")() }},
		{"delete", "DEL c", 0, 0, "", func(w *world) error { return w.isEmpty(0) }},
		{"group", "XGROUP CREATE c h 0", 1, 4, `"h", "last_delivered_id": "0-0"`, func(w *world) error { return w.expect(0, "XGROUP CREATECONSUMER c h bob", "1")() }},
		{"rewind", "XGROUP SETID c g 0", 1, 4, `"g", "last_delivered_id": "0-0"`, func(w *world) error { return w.delivers(0, "ann", 4)() }},
	} {
		t.Run(row.name, func(t *testing.T) {
			var shards stall
			inCluster(t, func(w *world) {
				partitionedNode(w)
				shards.install(w.members[0], commands.ShardSync, commands.ShardUpdate, commands.ShardDrop)
			}, func(w *world) []func() error {
				restore := func() error {
					file, err := w.backupFile(0)
					if err != nil {
						return err
					}
					var lines strings.Builder
					report, _, err := offline.Export(strings.NewReader(file), &lines, export.Options{Match: "*"})
					if err != nil || report.Keys != row.keys || !strings.Contains(lines.String(), row.exported) {
						return fmt.Errorf("export: %v\n%s", err, &lines)
					}
					w.end()
					w.parts = 2
					content, err := w.members[0].restore(file)
					if err != nil || content.Keys != row.keys || int(content.Entries) != row.entries {
						return fmt.Errorf("restore: %v\n%v", err, content)
					}
					observer := observeTopicSteps(w.members[0])
					return workload.InOrder(w.heal, w.settles(observer))
				}
				return []func() error{
					w.expect(0, createTopic, "OK"), w.addsTo(0, 0, 1, 2, 3), w.expect(0, "XGROUP CREATE c g $", "OK"),
					shards.set(true), w.expect(0, row.line, "UNCERTAIN"), restore, func() error { return row.check(w) },
				}
			})
		})
	}
}

// restore gives a stopped machine a new disk with the content of a backup.
func (m *member) restore(file string) (*offline.BackupContent, error) {
	dir := m.w.t.TempDir()
	content, err := offline.Restore(strings.NewReader(file), filepath.Join(dir, "data"), offline.RestoreOptions{Partitions: m.w.parts})
	if err != nil {
		return nil, err
	}
	m.disk = vfs.NewMem()
	return content, fs.WalkDir(os.DirFS(dir), "data", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return errors.Join(err, m.disk.MkdirAll(path, 0o700), m.disk.SyncDir(filepath.Dir(path)))
		}
		b, err := os.ReadFile(filepath.Join(dir, path))
		if err != nil {
			return err
		}
		f, err := m.disk.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		_, err = f.WriteAt(b, 0)
		return errors.Join(err, f.Sync(), f.Close(), m.disk.SyncDir(filepath.Dir(path)))
	})
}
