package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

// withStandby runs a test on a standalone node that has taken a backup, and a standalone standby that has not started.
func withStandby(t *testing.T, tune func(*config.Config), live func(w, s *world) []func() error) {
	simulateWith(t, 1, func(w *world) []string {
		w.makeStandalone()
		w.compareEvery = time.Hour
		w.archives(tune)
		s := w.standby("s", 0)
		defer w.end()
		defer s.end()
		return steps(append([]func() error{w.form, w.backedUp}, live(w, s)...)...)
	})
}

func limited(c *config.Config) { c.BackupLogWithin = 6 * time.Second }

func sleep(d time.Duration) func() error {
	return func() error {
		time.Sleep(d)
		return nil
	}
}

func (w *world) setting(key string) func() error { return func() error { return w.set(key, "1") } }

func (w *world) adminStep(args ...string) func() error {
	return func() error {
		_, err := w.admin(0, args...)
		return err
	}
}

// adminFails returns a step that runs a MILLRACE subcommand and expects an error containing words.
func (w *world) adminFails(words string, args ...string) func() error {
	return func() error {
		if _, err := w.admin(0, args...); err == nil || !strings.Contains(err.Error(), words) {
			return fmt.Errorf("%v: got %v, want %q", args, err, words)
		}
		return nil
	}
}

// A primary that finds its archive location empty, at a restart or while running, cannot know whether it was replaced.
func TestEmptyArchiveLocationGivesNoLease(t *testing.T) {
	for _, restarts := range []bool{true, false} {
		withStandby(t, limited, func(w, s *world) []func() error {
			return []func() error{s.form, func() error {
				if restarts {
					w.end()
				}
				w.bucketDown.Store(true)
				return s.retryAdmin("already the primary", "PROMOTE", "FORCE")
			}, func() error {
				w.bucket = &bucket{Mem: vfs.NewMem(), over: w.bucket.over, rng: rand.New(rand.NewPCG(w.seed, 2))}
				if !restarts { // the running process still uses the old bucket
					s.end()
					w.bucket = s.bucket
					if err := w.bucket.Rename(bucketPath, "real"); err != nil {
						return err
					}
				}
				w.bucketDown.Store(false)
				return errors.Join(w.bucket.MkdirAll(bucketPath, 0o700), w.heal())
			}, sleep(time.Minute), func() error {
				if _, err := w.ask(0, "SET", "k", "v"); err == nil {
					return fmt.Errorf("split brain: the replaced primary takes writes with an empty place (restarted: %v)", restarts)
				}
				if made := w.bucket.files("*.backup"); len(made) > 0 {
					return fmt.Errorf("the empty place has got %s", made)
				}
				return w.refuses(0, "is missing from backup-to")
			}}
		})
	}
}

// The old primary cannot reach the archive, so only the expiry of its lease stops it.
func TestTakeoverWaitsForTheLease(t *testing.T) {
	withStandby(t, func(c *config.Config) { c.BackupLogWithin = 30 * time.Second }, func(w, s *world) []func() error {
		return []func() error{s.form, w.setting("before"), sleep(10 * time.Second), func() error {
			w.bucketDown.Store(true)
			return s.retryAdmin("already the primary", "PROMOTE", "FORCE")
		}, s.setting("promoted"), func() error {
			if _, err := w.ask(0, "SET", "k", "v"); err == nil {
				return errors.New("split brain: both clusters take writes")
			}
			return nil
		}}
	})
}

func TestOperatorMovesTheArchive(t *testing.T) {
	withStandby(t, limited, func(w, _ *world) []func() error {
		return []func() error{func() error {
			err := w.bucket.MkdirAll("other", 0o700)
			_, failed := w.ask(0, "CONFIG", "SET", "backup-to", "other")
			return errors.Join(err, failed)
		}, sleep(time.Minute), w.setting("moved")}
	})
}

// overwriting stalls the upload of the chain's next file until land is called. The upload then replaces any file of the same name, as
// on a store that checks If-None-Match only when an upload starts.
func (w *world) overwriting() (land func()) {
	var stalled atomic.Bool
	landed := make(chan struct{})
	w.bucket.set(false, func(op vfs.Op) {
		if op.Kind == vfs.OpRename && strings.Contains(op.To, "/log-") && !stalled.Swap(true) {
			<-landed
			_ = w.bucket.Remove(op.To) // if the file is missing, the test fails later
		}
	})
	return func() { close(landed) }
}

func TestOverwrittenTakeoverIsGivenUp(t *testing.T) {
	withStandby(t, limited, func(w, s *world) []func() error {
		return []func() error{s.form, func() error {
			land := w.overwriting()
			time.Sleep(3 * time.Second)
			time.AfterFunc(2*time.Second, land) // promote waits longer than this
			return s.adminFails("has overwritten the archive file that records the promotion", "PROMOTE", "FORCE")()
		}, w.setting("still"), func() error { return errors.Join(s.refuses(0, "standby"), same(time.Minute, w, s)) }}
	})
}

func TestTakeoverThatIsOverwrittenLaterLeavesOnePrimary(t *testing.T) {
	withStandby(t, limited, func(w, s *world) []func() error {
		return []func() error{s.form, func() error {
			defer w.overwriting()()
			time.Sleep(3 * time.Second)
			return errors.Join(s.retryAdmin("already the primary", "PROMOTE", "FORCE"), s.set("promoted", "1"), sleep(5*time.Second)())
		}, func() error { return w.refuses(time.Minute, "replaced") }, sleep(2 * time.Minute), s.setting("still"), sleep(10 * time.Second),
			func() error { return s.holdsOnly("promoted", "still") }}
	})
}

// coldEntries adds entries to a stream, and moves them to packs.
func (w *world) coldEntries() error {
	for i := range 300 {
		if _, err := w.ask(0, "XADD", "cold", "*", "f", fmt.Sprint(i, filler[:100])); err != nil {
			return err
		}
	}
	_, err := w.ask(0, "DEBUG", "PACK")
	time.Sleep(10 * time.Second)
	return err
}

func TestVanishedFilesAreNoticed(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestCheckPassesOnceABackupCoversLostFiles runs the same goroutines")
	for _, pattern := range []string{"*.backup", "packs-*/[0-9a-f]*", "packs-*/*", "log-*/*[0-9]"} {
		t.Run(strings.ReplaceAll(pattern, "/", " "), func(t *testing.T) {
			withStandby(t, nil, func(w, _ *world) []func() error {
				return []func() error{w.coldEntries, w.adminStep("BACKUP", "NOW"), sleep(2 * time.Minute),
					func() error { return w.bucket.delete(pattern) }, sleep(3 * time.Minute),
					func() error {
						return w.truth().RestoresAsReported(func(at time.Time) error {
							_, _, err := w.restoreTo("", offline.Target{At: at})
							return err
						})
					},
					func() error {
						r, err := w.overview(0)
						if text := fmt.Sprint(r.Findings); !strings.Contains(text, "backups-lost") && !strings.Contains(text, "archive-gap") {
							return fmt.Errorf("no warning: %s, %v", r.Sentence, err)
						}
						return nil
					},
				}
			})
		})
	}
}

func TestDeniedListingIsLogged(t *testing.T) {
	withStandby(t, nil, func(w, _ *world) []func() error {
		deny := func() error {
			w.bucket.unlisted.Store(true)
			return nil
		}
		return []func() error{deny, sleep(2 * time.Minute), w.said("archive-audit-failed")}
	})
}

// check verifies the archive, as millrace check does.
func (b *bucket) check() (*offline.ArchiveContent, error) {
	a, err := b.location().Find(context.Background(), "")
	if err != nil {
		return nil, err
	}
	return offline.ExamineArchive(context.Background(), a)
}

func TestCheckPassesOnceABackupCoversLostFiles(t *testing.T) {
	for _, pattern := range []string{"log-*/*02", "log-*/*0[12]"} {
		withStandby(t, nil, func(w, _ *world) []func() error {
			return []func() error{w.setting("k"), sleep(3 * time.Minute), func() error {
				if err := w.bucket.delete(pattern); err != nil {
					return err
				}
				if _, err := w.bucket.check(); err == nil {
					return errors.New("the check passes, and no backup covers the lost files")
				}
				return nil
			}, sleep(2 * time.Minute), func() error {
				c, err := w.bucket.check()
				if err != nil {
					return err
				}
				if text := c.String(); !strings.Contains(text, "\nlost ") || strings.Contains(text, "is intact") {
					return fmt.Errorf("the check does not report the lost files:\n%s", text)
				}
				_, _, err = w.restoreTo("", offline.Target{At: c.BackTo})
				return err
			}}
		})
	}
}

func TestCheckNamesADamagedOnlyBackup(t *testing.T) {
	withStandby(t, nil, func(w, _ *world) []func() error {
		return []func() error{func() error {
			file := w.bucket.files("*.backup")[0]
			if err := flipBit(w.bucket, file, 30); err != nil {
				return err
			}
			if _, err := w.bucket.check(); err == nil || !strings.Contains(err.Error(), path.Base(file)) {
				return fmt.Errorf("got %v, want the name of the backup", err)
			}
			return nil
		}}
	})
}

func TestVanishedOldBackupIsReported(t *testing.T) {
	withStandby(t, nil, func(w, _ *world) []func() error {
		return []func() error{w.setting("k"), w.adminStep("BACKUP", "NOW"), sleep(2 * time.Minute), func() error {
			return errors.Join(w.bucket.Remove(w.bucket.files("*.backup")[0]), w.shows(2*time.Minute, "backups-lost"))
		}}
	})
}

func TestVanishedBackupWithoutALogIsMadeAgain(t *testing.T) {
	simulateWith(t, 1, func(w *world) []string {
		w.makeStandalone()
		w.compareEvery = time.Hour
		w.archives(func(c *config.Config) { c.BackupLog = false })
		defer w.end()
		remove := func() error { return w.bucket.delete("*.backup") }
		return steps(w.form, sleep(time.Minute), remove, sleep(11*time.Minute), remove, w.said("newest backup is missing from the store"))
	})
}

// The node's first attempt to change its role fails.
func TestNothingFollowsTheLastFile(t *testing.T) {
	withStandby(t, limited, func(w, _ *world) []func() error {
		return []func() error{func() error {
			w.members[0].process.refuses.Store(new("side.json"))
			defer w.members[0].process.refuses.Store(nil)
			w.members[0].process.spared.Store(1) // allow the change to "demotes"
			go w.admin(0, "DEMOTE")
			time.Sleep(30 * time.Second)
			return nil
		}, func() error { return w.refuses(time.Minute, "this is a standby") }, func() error {
			heads, err := w.bucket.heads()
			for i, h := range heads {
				if h.Demoted != (i == len(heads)-1) {
					return fmt.Errorf("file %d of %d says demoted: %v", h.Number, len(heads), h.Demoted)
				}
			}
			return err
		}}
	})
}

func TestDamagedBackupIsSkipped(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestCheckPassesOnceABackupCoversLostFiles runs the same goroutines")
	for _, offset := range []int64{3, 30, -100, -3} {
		withStandby(t, nil, func(w, s *world) []func() error {
			return []func() error{w.coldEntries, w.adminStep("BACKUP", "NOW"), sleep(10 * time.Second), w.setting("after"), sleep(10 * time.Second), func() error {
				all := w.bucket.files("*.backup")
				return flipBit(w.bucket, all[len(all)-1], offset)
			}, func() error {
				_, past, err := w.restoreTo("", offline.Target{})
				if err == nil && len(past.Skipped) != 1 {
					err = fmt.Errorf("a flipped bit at %d: the restore warns of %q", offset, past.Skipped)
				}
				return err
			}, s.form, w.said("skipped a damaged backup and restored an older one"), func() error { return same(time.Minute, w, s) }}
		})
	}
}

// losePacks deletes the first node's pack files.
func (w *world) losePacks() error {
	disk := w.members[0].disk
	names, err := disk.ReadDir("data/packs")
	if len(names) == 0 {
		return fmt.Errorf("no packs: %w", err)
	}
	for _, name := range names {
		err = errors.Join(err, disk.Remove(path.Join("data/packs", name)))
	}
	return errors.Join(err, disk.SyncDir("data/packs"))
}

func (w *world) hasColdEntries() error {
	reply, err := w.ask(0, "XRANGE", "cold", "-", "+")
	if entries, _ := reply.([]any); len(entries) != 300 {
		return fmt.Errorf("%d of 300 entries: %w", len(entries), err)
	}
	return nil
}

func TestLostPacksAreRepairedFromTheArchive(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation; see TestSim and the shorter archive tests")
	restarted := func(w *world) func() error {
		return func() error {
			_, err := w.ask(0, "SAVE")
			w.end()
			return errors.Join(err, w.losePacks(), w.heal())
		}
	}
	for name, lose := range map[string]func(w, s *world) []func() error{
		"a primary that starts": func(w, _ *world) []func() error {
			return []func() error{w.adminStep("BACKUP", "NOW"), sleep(10 * time.Second), restarted(w), w.hasColdEntries}
		},
		"a standby that is promoted": func(w, s *world) []func() error {
			return []func() error{w.adminStep("BACKUP", "NOW"), sleep(10 * time.Second), w.adminStep("DEMOTE"), s.losePacks, s.adminStep("PROMOTE"), s.hasColdEntries}
		},
		"a standby, packs that no backup has": func(w, s *world) []func() error {
			return []func() error{s.losePacks, sleep(time.Minute), func() error { return w.switchOverTo(s) }, s.hasColdEntries}
		},
		"a standby that starts, packs that no backup has": func(w, s *world) []func() error {
			return []func() error{restarted(s), sleep(time.Minute), func() error { return w.switchOverTo(s) }, s.hasColdEntries}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStandby(t, nil, func(w, s *world) []func() error { return append([]func() error{s.form, w.coldEntries}, lose(w, s)...) })
		})
	}
}

func TestEncryptedChainStaysEncrypted(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestCheckPassesOnceABackupCoversLostFiles runs the same goroutines")
	simulateWith(t, 1, func(w *world) []string {
		w.compareEvery = time.Hour
		keyless := ""
		w.encrypts(func(c *config.Config) {
			if c.Addr == keyless {
				c.BackupKeyFile = ""
			}
			if strings.HasPrefix(c.Addr, "s") {
				c.BackupKey = ""
			}
		})
		keyless = w.members[2].addr
		s := w.standby("s", 0)
		defer w.end()
		defer s.end()
		return steps(w.form, w.backedUp, s.form, w.adminFails("--backup-key-file", "DEMOTE"), func() error {
			w.members[2].stop()
			keyless = ""
			return errors.Join(w.heal(), w.switchOverTo(s))
		}, func() error { return errors.Join(s.unplug(0), s.heal(), s.set("restarted", "1")) }, s.adminStep("BACKUP", "NOW"), sleep(time.Minute), func() error {
			heads, err := w.bucket.heads()
			for _, h := range heads {
				if h.Key == "" {
					return fmt.Errorf("file %d is not encrypted", h.Number)
				}
			}
			a, failed := w.bucket.location().Find(context.Background(), "")
			if err := errors.Join(err, failed); err != nil {
				return err
			}
			b, err := a.Newest(context.Background(), nil)
			if err == nil && b.Key == "" {
				err = fmt.Errorf("%s is not encrypted", b.Name)
			}
			return err
		})
	})
}

// Over slow links, no consistent cut completes within the usual timeout, as with a busy partition.
func TestSlowPartitionsReachARecoveryPoint(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further scenario of the archive")
	simulateWith(t, 1, func(w *world) []string {
		w.parts, w.compareEvery = 3, time.Hour
		w.archives(func(c *config.Config) { c.BackupLogWithin = 30 * time.Second })
		defer w.end()
		return steps(w.form, w.backedUp, sleep(30*time.Second), func() error {
			for i, m := range w.members {
				for _, other := range w.members[:i] {
					w.network.Delay(m.bus, other.bus, 80*time.Millisecond)
				}
			}
			for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(time.Second) {
				if err := w.writeEverywhere(0); err != nil {
					return fmt.Errorf("after %v without a recovery point: %w", time.Since(began), err)
				}
			}
			_, err := w.backUp(0)
			return err
		})
	})
}

func TestStandbyReportsItsRoleAndItsTrouble(t *testing.T) {
	withStandby(t, nil, func(_, s *world) []func() error {
		return []func() error{s.form, sleep(10 * time.Second), func() error {
			s.bucketDown.Store(true)
			return s.shows(5*time.Second, "standby-late")
		}, func() error {
			s.bucketDown.Store(false)
			s.members[0].disk.SetLimit(1)
			return s.until(time.Minute, func() error {
				r, err := s.overview(0)
				if err == nil && (len(r.Findings) == 0 || r.Findings[0].Kind == "standby-late" || !strings.Contains(r.Sentence, "standby")) {
					err = fmt.Errorf("its headline is %q", r.Sentence)
				}
				return err
			})
		}}
	})
}

// The users are in partition 0, and the stream is not.
func TestStandbyRevokesARightFirst(t *testing.T) {
	simulateWith(t, 1, func(w *world) []string {
		w.makeStandalone()
		w.parts = 3
		w.archives(nil)
		s := w.standby("s", 0)
		defer w.end()
		defer s.end()
		key := keyOfEach(w.parts, "orders")[2]
		do := func(line string) error {
			_, err := w.ask(0, strings.Fields(line)...)
			return err
		}
		revoke := func() error {
			err := errors.Join(do("ACL SETUSER ann on >pw ~* +@all"), sleep(10*time.Second)())
			c, failed := s.connect(0)
			if err := errors.Join(err, failed); err != nil {
				return err
			}
			defer c.Close()
			c.patience = time.Minute
			time.AfterFunc(time.Second, func() { _ = errors.Join(do("ACL SETUSER ann resetkeys"), do("XADD "+key+" * secret 1")) })
			replies, err := c.Do([]string{"AUTH", "ann", "pw"}, []string{"XREAD", "BLOCK", "0", "STREAMS", key, "$"})
			if err == nil && !strings.HasPrefix(fmt.Sprint(replies[1]), "NOPERM") {
				err = fmt.Errorf("after its right was revoked the reader gets %v", replies[1])
			}
			return err
		}
		return steps(w.form, w.backedUp, s.form, revoke, revoke, revoke, revoke)
	})
}
