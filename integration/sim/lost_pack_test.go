package sim

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
)

const scriptOnColdEntries = "redis.call('set','{c}partial',1);return(#redis.call('xrange','c','-','+'))"

// packsForGood moves the entries of c to a pack file that no log can recreate.
func (w *world) packsForGood() error {
	err := errors.Join(w.addsSlowly(8*slowEntryBytes)(), w.expect(0, "DEBUG PACK", "OK")())
	for i := range 2 * w.nodes {
		time.Sleep(time.Second)
		err = errors.Join(err, w.set("{c}before", "1"), w.expect(i/2, "SAVE", "OK")())
	}
	return err
}

func (w *world) removePackFile() (err error) {
	for _, m := range w.members {
		err = errors.Join(err, m.disk.Remove("data/packs/000001.packs"))
	}
	return err
}

// The standby and a restore could run the script, but must skip it like the primary.
func TestScriptOnALostPackIsSkippedEverywhere(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further topology for TestDamagedPackIsAnErrorWithItsPlace")
	eachKind(t, func(w *world) []string {
		w.restartsOnHalt = true
		w.archives(func(c *config.Config) { c.StreamMemory = "1gb" })
		s := w.standby("s", 0)
		defer w.end()
		defer s.end()
		halt := func() error {
			if reply, err := w.ask(0, "EVAL", scriptOnColdEntries, "1", "c"); err == nil {
				return fmt.Errorf("the script returns %v", reply)
			}
			return nil
		}
		return steps(w.form, w.backedUp, s.form, w.packsForGood, w.removePackFile, halt, sleep(30*time.Second),
			w.expect(0, "EVAL return(redis.call('xrange','c','-','+')) 1 c", "ERR cannot read cold entries:"),
			w.expect(0, "DEL c", "1"), func() error { return same(time.Minute, w, s) },
			func() error { return errors.Join(w.has("{c}partial", nil), w.holdsOnly("{c}before")) })
	})
}

func TestAcknowledgedScriptIsNeverSkipped(t *testing.T) {
	inCluster(t, func(w *world) {
		w.restartsOnHalt = true
		w.tune = func(c *config.Config) { c.StreamMemory = "1gb" }
	}, func(w *world) []func() error {
		restartWith := func(from, to string) func() error {
			return func() (err error) {
				w.end()
				for _, m := range w.members {
					err = errors.Join(err, m.disk.Rename(from, to))
					m.start()
				}
				time.Sleep(20 * time.Second)
				return err
			}
		}
		return []func() error{w.packsForGood, w.expect(0, "EVAL "+scriptOnColdEntries+" 1 c", "8"), sleep(time.Second),
			restartWith("data/packs/000001.packs", "away"), w.said("cannot apply its log"),
			restartWith("away", "data/packs/000001.packs"), func() error { return w.has("{c}partial", "1") }}
	})
}

// The first halt restarts a node, possibly before its other replica has reached its own script.
func TestTwoPartitionsSkipAtOnce(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further topology for TestScriptThatFindsDamageCostsOneRestart")
	inCluster(t, func(w *world) {
		w.restartsOnHalt = true
		w.tune = func(c *config.Config) { c.StreamMemory, c.Partitions = "1gb", 2 }
	}, func(w *world) []func() error {
		const read = "return(#redis.call('xrange',KEYS[1],'-','+'))"
		fill := func() (err error) {
			for i := 0; i < 8*slowEntryBytes/bulkEntryBytes && err == nil; i++ {
				_, err = w.ask(0, "XADD", "a", "*", "v", bulkValue(i))
			}
			return err
		}
		halt := func() error {
			for _, m := range w.members {
				names, _ := m.disk.ReadDir("data/packs")
				for _, name := range names {
					if err := m.disk.Remove("data/packs/" + name); err != nil {
						return err
					}
				}
			}
			var scripts sync.WaitGroup
			for _, key := range []string{"a", "c"} {
				scripts.Go(func() { _, _ = w.ask(0, "EVAL", "redis.call('set','{'..KEYS[1]..'}x',1);"+read, "1", key) })
			}
			scripts.Wait()
			return nil
		}
		return []func() error{fill, w.packsForGood, halt, sleep(time.Minute), w.expect(0, "DEL a", "1"), w.expect(0, "DEL c", "1")}
	})
}
