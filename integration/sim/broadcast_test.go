package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
)

// keyInEach has a key in each of three partitions.
var keyInEach = []string{"a", "b", "c"}

func libraryReturning(n int) string {
	return fmt.Sprintf("#!lua name=lib\nredis.register_function('f', function() return %d end)", n)
}

// askAtOnce sends each command to another node.
func (w *world) askAtOnce(lines ...[]string) []error {
	return syncx.Map([]int{0, 1, 2}[:len(lines)], func(i int) error {
		_, err := w.ask(i%w.nodes, lines[i]...)
		return err
	})
}

// partitionsAgree returns an error unless a command returns the same for a key in each partition.
func (w *world) partitionsAgree(command ...string) error {
	replies := syncx.Map(keyInEach, func(key string) string { return fmt.Sprint(w.ask(0, append(slices.Clip(command), key)...)) })
	if len(slices.Compact(slices.Clone(replies))) > 1 {
		return fmt.Errorf("%v returns %q", command, replies)
	}
	return nil
}

// separateLeaders gives each node one partition, which its own commands reach well before those of the others.
func (w *world) separateLeaders() error {
	if w.nodes == 1 {
		return nil
	}
	err := w.until(resumeIn, func() error {
		leaders := w.leadersSeenBy(0)
		if slices.Equal(slices.Sorted(slices.Values(leaders)), []int{0, 1, 2}) {
			return nil
		}
		for i, id := range w.ids(0, 1, 2) {
			_, _ = w.admin(0, "TRANSFER", fmt.Sprint(i), id) // the next attempt checks the result
		}
		return fmt.Errorf("the leaders are %v", leaders)
	})
	for i, from := range w.members {
		for _, to := range w.members[:i] {
			w.network.Delay(from.bus, to.bus, 10*time.Millisecond)
			w.network.Delay(to.bus, from.bus, 10*time.Millisecond)
		}
	}
	return err
}

func TestBroadcastsRunInTheSameOrderInAllPartitions(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation; see TestSim")
	eachKind(t, func(w *world) []string {
		defer w.end()
		w.parts = 3
		load := func(n int) []string { return []string{"FUNCTION", "LOAD", "REPLACE", libraryReturning(n)} }
		round := func() error {
			errs := w.askAtOnce(load(1), load(2), []string{"FUNCTION", "FLUSH"})
			errs = append(errs, w.partitionsAgree("FCALL", "f", "1"), w.expect(0, "FLUSHALL", "OK")())
			for _, key := range keyInEach {
				errs = append(errs, w.set(key, "v"))
			}
			errs = append(errs, w.askAtOnce([]string{"SWAPDB", "0", "1"}, []string{"FLUSHDB"})...)
			return errors.Join(append(errs, w.expect(0, "SWAPDB 0 1", "OK")(), w.partitionsAgree("GET"))...)
		}
		return steps(append([]func() error{w.form, sleep(10 * time.Second), w.separateLeaders}, slices.Repeat([]func() error{round}, 20)...)...)
	})
}

func TestClusterClientSendsFunctionsToEveryMaster(t *testing.T) {
	for _, parts := range []int{1, 3} {
		t.Run(fmt.Sprint(parts, " partitions"), func(t *testing.T) {
			inCluster(t, func(w *world) {
				w.parts, w.tune = parts, func(c *config.Config) { c.Routing = config.RoutingRedirect }
			}, func(w *world) []func() error { return []func() error{w.repeatFunctionCommands} })
		})
	}
}

func (w *world) repeatFunctionCommands() error {
	var errs []error
	everywhere := func(args ...string) { errs = append(errs, w.askAtOnce(args, args, args)...) }
	fails := func(lines ...[]string) {
		c, err := w.connect(1)
		if err == nil {
			defer c.Close()
			var replies []any
			replies, err = c.Do(lines...)
			if !strings.Contains(fmt.Sprint(replies), "ERR Library") {
				err = fmt.Errorf("%q returns %v (%v)", lines, replies, err)
			}
		}
		errs = append(errs, err)
	}
	load := []string{"FUNCTION", "LOAD", libraryReturning(1)}
	everywhere(load...)
	fails([]string{"FUNCTION", "LOAD", libraryReturning(2)})
	fails([]string{"MILLRACE", "PROXY"}, load)
	if w.parts == 1 {
		fails([]string{"MULTI"}, load, []string{"EXEC"})
	}
	dump, err := w.ask(0, "FUNCTION", "DUMP")
	everywhere("FUNCTION", "DELETE", "lib")
	errs = append(errs, err, w.expect(0, "FUNCTION LIST", "[]")())
	everywhere("FUNCTION", "RESTORE", fmt.Sprint(dump))
	everywhere("FUNCTION", "LOAD", "REPLACE", libraryReturning(2))
	fails([]string{"FUNCTION", "RESTORE", fmt.Sprint(dump)})
	return errors.Join(errs...)
}

func TestPauseWaitsForABroadcastThatWaitsForTheLock(t *testing.T) {
	inCluster(t, func(w *world) { w.parts = 3 }, func(w *world) []func() error {
		return []func() error{sleep(10 * time.Second), w.expect(0, "SET a 1", "OK"), func() error {
			for _, other := range w.members[1:] {
				w.network.Delay(w.members[0].bus, other.bus, 50*time.Millisecond)
			}
			flushed := make(chan error, 1)
			go func() { flushed <- w.expect(0, "FLUSHALL", "OK")() }()
			time.Sleep(10 * time.Millisecond)
			return errors.Join(w.expect(0, "CLIENT PAUSE 5000 WRITE", "OK")(), w.expect(1, "EXISTS a", "0")(), <-flushed)
		}}
	})
}
