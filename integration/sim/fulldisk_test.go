package sim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
)

// A follower with a full disk lags so far that the leader has truncated the log that it needs, so it receives a snapshot. The snapshot
// must free enough of the follower's log for it to continue, even though its disk gains no other space and the oldest segments hold
// the last entries of other groups.
func TestSnapshotFreesSpaceOnAFullDisk(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation under faults; see TestSim")
	eachSeed(t, bothShapes, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			w.snapshotBytes, w.segmentBytes = 1<<30, 2<<20 // disables automatic snapshots
			defer w.end()
			if err := w.form(); err != nil {
				return []string{err.Error()}
			}
			if err := w.fillAndServe(); err != nil {
				return []string{err.Error()}
			}
			return nil
		})
	})
}

func (w *world) fillAndServe() error {
	const (
		full     = nodes - 1
		size     = 8 << 20 // log bytes written before the disk is full, and again afterwards
		snapshot = 512 << 10
	)
	m := w.members[full]
	if err := w.write(size); err != nil {
		return err
	}
	m.disk.SetLimit(1)
	if err := w.write(size); err != nil {
		return err
	}
	for i := range full { // make the other nodes take snapshots and truncate their logs
		if _, err := w.ask(i, "CONFIG", "SET", "snapshot-log-bytes", "1mb"); err != nil {
			return err
		}
	}
	time.Sleep(10 * time.Second)
	if _, err := w.ask(full, "SET", "written", "there is no room"); err == nil {
		return errors.New("a node without room accepted a change")
	}
	m.disk.SetLimit(m.disk.Used() + snapshot)
	return w.until(time.Minute, func() error {
		_, err := w.ask(full, "SET", "written", "by a node that has made room")
		return err
	})
}

// write writes the given number of bytes to one key, through the first node.
func (w *world) write(bytes int) error {
	value := strings.Repeat("v", 64<<10)
	for i := 0; i < bytes; i += len(value) {
		err := w.until(time.Minute, func() error {
			_, err := w.ask(0, "SET", "written", value)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// fillsDisk returns a step that adds at least that many bytes to c, until MISCONF persists.
func (w *world) fillsDisk(least int) func() error {
	return w.fillsDiskWith(least, 4, func(int) string { return "c" })
}

// fillsDiskWith is like fillsDisk, but entry n has repeat values and is added to key(n).
func (w *world) fillsDiskWith(least, repeat int, key func(n int) string) func() error {
	return func() error {
		added := 0
		for n, rejected := 0, 0; rejected < 8; n++ {
			args := []string{"XADD", key(n), "*", "k", strconv.Itoa(n)}
			for i := range repeat {
				args = append(args, "v", bulkValue(repeat*n+i))
			}
			switch _, err := w.ask(0, args...); {
			case err == nil:
				added += repeat * bulkEntryBytes
				rejected = 0
				time.Sleep(10 * time.Millisecond)
			case strings.HasPrefix(err.Error(), "MISCONF"):
				rejected++
				time.Sleep(time.Second)
			default:
				return err
			}
		}
		w.t.Logf("added %d KiB; the disk holds %d KiB", added>>10, w.members[0].disk.Used()>>10)
		if added < least {
			return fmt.Errorf("the disk is full after %d bytes, want at least %d", added, least)
		}
		return nil
	}
}

// trimsHalf returns a step that removes half of the entries of c. MAXLEN applies to each shard.
func (w *world) trimsHalf(shards int64) func() error {
	return func() error {
		n, err := w.ask(0, "XLEN", "c")
		if err == nil {
			_, err = w.ask(0, "XTRIM", "c", "MAXLEN", fmt.Sprint(n.(int64)/2/shards))
		}
		return err
	}
}

// acceptsGrowth waits until every node accepts XADD.
func (w *world) acceptsGrowth() error {
	return w.until(time.Minute, func() error {
		for i := range w.nodes {
			if _, err := w.ask(i, "XADD", "c", "*", "k", "again"); err != nil {
				return fmt.Errorf("node %d: %w", i, err)
			}
		}
		return nil
	})
}

func (w *world) rejectsGrowth(advice string) func() error {
	return func() error {
		if _, err := w.ask(0, "XADD", "c", "*", "k", "v"); err == nil || !strings.Contains(err.Error(), advice) {
			return fmt.Errorf("XADD: %v, want an error with %q", err, advice)
		}
		return nil
	}
}

func TestFullDiskRejectsOnlyGrowth(t *testing.T) {
	inCluster(t, func(w *world) {
		w.makeStandalone()
		w.parts, w.snapshotBytes = 1, 256<<20
		w.limitDisks(24 << 20)
	}, func(w *world) []func() error {
		return []func() error{
			w.expect(0, "MSET a 1 b 2", "OK"), w.expect(0, "XADD jobs 1-0 f v", "1-0"), w.expect(0, "XGROUP CREATE jobs g 0", "OK"),
			w.fillsDisk(4 << 20), w.rejectsGrowth("trim streams"), w.said("rejecting writes that add data"),
			w.expect(0, "XREADGROUP GROUP g ann STREAMS jobs >", "[[jobs [[1-0 [f v]]]]]"), w.expect(0, "XACK jobs g 1-0", "1"),
			w.expect(0, "EVAL return(redis.call('SET','a',2)) 1 a", "MISCONF"),
			w.expect(0, "EVAL return(redis.call('DEL','a')) 1 a", "1"), w.expect(0, "DEL b", "1"),
			w.trimsHalf(1), w.acceptsGrowth,
		}
	})
}

func TestTrimFreesAFullDisk(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of a full disk; see TestFullDisk of package assembly")
	const disk = 64 << 20
	for _, name := range []string{
		"standalone stream", "standalone topic", "standalone cold stream", "standalone cold topic",
		"cluster stream", "cluster topic", "cluster cold stream", "cluster cold topic", "cluster stream through a large disk",
	} {
		has := func(word string) bool { return strings.Contains(name, word) }
		t.Run(name, func(t *testing.T) {
			limit := func(w *world) {
				w.limitDisks(disk)
				if has("large") {
					w.members[0].disk.SetLimit(0)
				}
			}
			inCluster(t, func(w *world) {
				w.parts, w.snapshotBytes = 3, 256<<20
				w.tune = func(c *config.Config) { c.StreamMemory = config.StreamMemoryAll }
				if has("standalone") {
					w.makeStandalone()
				}
				if has("cold") {
					w.snapshotBytes = 2 << 20
					w.tune = func(c *config.Config) { c.StreamMemory = "2mb" }
				}
				limit(w)
			}, func(w *world) (all []func() error) {
				shards := int64(1)
				if has("topic") {
					shards = topicShards
					all = append(all, w.expect(0, createTopic, "OK"))
				}
				restart := func() error {
					w.end()
					limit(w)
					for _, m := range w.members {
						m.start()
					}
					return w.members[0].ready()
				}
				return append(all, w.fillsDisk(disk/5), w.trimsHalf(shards), w.acceptsGrowth,
					w.fillsDisk(disk/12), restart, sleep(10*time.Second), w.expect(0, "DEL c", "1"), w.acceptsGrowth)
			})
		})
	}
}

// The other nodes continue without a node whose disk is full, and a trim lets it return.
func TestTrimFreesTheSmallestDisk(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of a full disk; see TestFullDisk of package assembly")
	for name, kept := range map[string]int{"nothing": 0, "entries in memory": 6 << 20, "cold entries": 10 << 20} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(w *world) {
				w.parts, w.snapshotBytes = 3, 256<<20
				w.members[1].disk.SetLimit(32 << 20)
				w.tune = func(c *config.Config) { c.StreamMemory = config.StreamMemoryAll }
				if name == "cold entries" {
					w.snapshotBytes = 2 << 20
					w.tune = func(c *config.Config) { c.StreamMemory = "2mb" }
				}
			}, func(w *world) []func() error {
				trimTo := func(bytes int) func() error {
					return func() error {
						_, err := w.ask(0, "XTRIM", "c", "MAXLEN", fmt.Sprint(bytes/slowEntryBytes))
						return err
					}
				}
				all := []func() error{w.addsSlowly(56 << 20), w.expect(1, "SET k v", "MISCONF")}
				if name == "entries in memory" {
					all = append(all, trimTo(24<<20), w.said("rejecting a snapshot from the leader"))
				}
				return append(all, trimTo(kept), w.acceptsGrowth)
			})
		})
	}
}

const slowEntryBytes = 8 * bulkEntryBytes

// addsSlowly returns a step that adds that many incompressible bytes to c.
func (w *world) addsSlowly(bytes int) func() error {
	return func() (err error) {
		for n := 0; n < bytes/bulkEntryBytes && err == nil; {
			args := []string{"XADD", "c", "*"}
			for range slowEntryBytes / bulkEntryBytes {
				args = append(args, "v", bulkValue(n))
				n++
			}
			_, err = w.ask(0, args...)
			time.Sleep(50 * time.Millisecond)
		}
		return err
	}
}

func TestSmallDiskHoldsDataWithDefaultSettings(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of a full disk; see TestFullDisk of package assembly")
	inCluster(t, func(w *world) {
		w.makeStandalone()
		w.parts, w.snapshotBytes, w.segmentBytes = 1, config.Default().SnapshotLogBytes, config.Default().LogSegmentBytes
		w.limitDisks(256 << 20)
	}, func(w *world) []func() error {
		return []func() error{w.fillsDisk(160 << 20), w.trimsHalf(1), w.acceptsGrowth}
	})
}

func TestDisablingTheArchiveFreesAFullDisk(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of a full disk; see TestFullDisk of package assembly")
	eachKind(t, func(w *world) []string {
		w.archives(nil)
		w.limitDisks(32 << 20)
		defer w.end()
		return steps(w.form, w.backedUp, func() error { return losingTheBucket(w, nil) }, w.fillsDisk(4<<20),
			w.rejectsGrowth("set backup-log to no"), w.expect(0, "CONFIG SET backup-log no", "OK"), w.acceptsGrowth)
	})
}

func TestStandbyKeepsItsDataIfTheBackupDoesNotFit(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further case of TestStandbyBeginsAgain")
	withStandby(t, nil, func(w, s *world) []func() error {
		archived := sleep(10 * time.Second)
		var lost string
		return []func() error{s.form, w.setting("before"), archived, func() error { return losingTheBucket(s, nil) },
			w.setting("missed"), archived, func() error {
				lost = slices.Max(w.bucket.files("log-*/0*"))
				return nil
			}, w.addsSlowly(4 << 20), archived, w.adminStep("BACKUP", "NOW"), archived, func() error {
				s.limitDisks(s.members[0].disk.Used() + 2<<20)
				defer s.bucketDown.Store(false)
				return w.bucket.Remove(lost)
			}, w.said("the standby keeps its data"), s.expect(0, "GET before", "1"), func() error {
				s.limitDisks(0)
				return same(3*time.Minute, w, s)
			}}
	})
}

func TestDemotionNeedsDiskSpaceForAllPartitions(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of a demotion")
	inCluster(t, func(w *world) {
		w.grow(4)
		w.parts = 2
		w.archives(nil)
	}, func(w *world) []func() error {
		place := func() error { return w.finishes(time.Minute, append([]string{"PLACE", "1"}, w.ids(0, 1, 2)...)...)() }
		return []func() error{w.backedUp, place, w.expect(0, createTopic, "OK"), w.addsBulk(64), func() error {
			for _, m := range w.members {
				m.disk.SetLimit(m.disk.Used() + 2*w.snapshotBytes)
			}
			return nil
		}, sleep(5 * time.Second), w.adminFails("free disk space", "DEMOTE")}
	})
}

func TestFullDiskKeepsUnarchivedLog(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of a full disk; see TestFullDisk of package assembly")
	eachKind(t, func(w *world) []string {
		w.archives(nil)
		w.limitDisks(32 << 20)
		defer w.end()
		outage := func(down bool) func() error {
			return func() error {
				w.bucketDown.Store(down)
				return nil
			}
		}
		return steps(w.form, w.backedUp, sleep(10*time.Second), outage(true), w.fillsDisk(4<<20), w.rejectsGrowth("backup-to"),
			outage(false), w.acceptsGrowth, sleep(20*time.Second), func() error {
				if w.trace.contains("archive has a gap") {
					return errors.New("the archive has a gap")
				}
				return nil
			})
	})
}

// The trimmed streams share all their packs with other streams, whose entries must be copied first.
func TestTrimFreesSharedPacksOnAFullDisk(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of a full disk; see TestFullDisk of package assembly")
	const disk, streams = 64 << 20, 150
	for name, every := range map[string]int{"standalone third": 3, "standalone fifth": 5, "cluster third": 3} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(w *world) {
				w.parts, w.snapshotBytes = 3, 1<<20
				if strings.HasPrefix(name, "standalone") {
					w.makeStandalone()
					w.parts = 1
				}
				w.tune = func(c *config.Config) { c.StreamMemory = "1mb" }
				w.limitDisks(disk)
			}, func(w *world) []func() error {
				trim := func() (err error) {
					for i := 0; i < streams && err == nil; i += every {
						_, err = w.ask(0, "XTRIM", fmt.Sprint("s", i), "MAXLEN", "0")
					}
					return err
				}
				leavesSpace := func() error {
					for range 600 {
						time.Sleep(100 * time.Millisecond)
						for i, m := range w.members {
							if free := disk - m.disk.Used(); free < 1<<20 {
								return fmt.Errorf("node %d has only %d bytes for its snapshots", i, free)
							}
						}
					}
					return nil
				}
				fill := w.fillsDiskWith(disk/2, 1, func(n int) string { return fmt.Sprint("s", n%streams) })
				return []func() error{fill, trim, leavesSpace, w.acceptsGrowth, w.fillsDisk(disk / 2 / every)}
			})
		})
	}
}

func TestFullDiskAdvisesAcknowledgingPendingEntries(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of a full disk; see TestFullDisk of package assembly")
	const entries, groups = 5000, 40
	inCluster(t, func(w *world) {
		w.makeStandalone()
		w.parts = 1
	}, func(w *world) []func() error {
		eachGroup := func(format string) func() error {
			return func() (err error) {
				for g := 0; g < groups && err == nil; g++ {
					_, err = w.ask(0, strings.Fields(fmt.Sprintf(format, g))...)
				}
				return err
			}
		}
		add := func() error {
			_, err := w.ask(0, "EVAL", "for i=1,ARGV[1] do redis.call('XADD','c',i,'k','v') end return 1", "1", "c", fmt.Sprint(entries))
			return err
		}
		shrinkDisk := func() error {
			for free := int64(16 << 20); free > 0 && w.rejectsGrowth("MISCONF")() != nil; free -= 128 << 10 {
				w.limitDisks(w.members[0].disk.Used() + free)
				time.Sleep(2 * time.Second)
			}
			return nil
		}
		var ids strings.Builder
		for i := range entries {
			fmt.Fprint(&ids, " ", i+1)
		}
		return []func() error{
			add, eachGroup("XGROUP CREATE c g%d 0"), eachGroup("XREADGROUP GROUP g%d ann STREAMS c >"),
			w.expect(0, "XTRIM c MAXLEN 0", fmt.Sprint(entries)), shrinkDisk, w.rejectsGrowth("): acknowledge pending entries"),
			eachGroup("XACK c g%d" + ids.String()), w.acceptsGrowth,
		}
	})
}
