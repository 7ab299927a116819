package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
)

// A crash is tried at every moment of the command, which slow disks and links stretch.
func TestCrashDuringABroadcastChangesAllPartitionsOrNone(t *testing.T) {
	for _, command := range [][]string{{"FLUSHALL"}, {"SWAPDB", "0", "1"}, {"FUNCTION", "LOAD", "REPLACE", libraryReturning(2)}} {
		t.Run(command[0], func(t *testing.T) {
			inCluster(t, func(w *world) { w.parts = 3 }, func(w *world) []func() error {
				return []func() error{sleep(10 * time.Second), func() error { return w.crashThroughout(command) }}
			})
		})
	}
}

func (w *world) crashThroughout(command []string) error {
	const step = 13 * time.Millisecond
	for round := 1; ; round++ {
		victims := []int{round % w.nodes}
		if round%4 == 0 {
			victims = w.rng.Perm(w.nodes)
		}
		after := time.Duration(round) * step
		replied, err := w.crashDuring(command, after, victims)
		if err != nil {
			return fmt.Errorf("nodes %v crash after %v: %w", victims, after, err)
		}
		if replied && round > 4 {
			return nil
		}
	}
}

// crashDuring sends a command to the first victim. It reports whether the reply came before the crash.
func (w *world) crashDuring(command []string, after time.Duration, victims []int) (replied bool, err error) {
	askOK := func(args ...string) func() error {
		return func() error {
			return w.until(resumeIn, func() error {
				_, err := w.ask(0, args...)
				return err
			})
		}
	}
	setup := []func() error{askOK("FLUSHALL"), askOK("FUNCTION", "LOAD", "REPLACE", libraryReturning(1))}
	for _, key := range keyInEach {
		setup = append(setup, w.setting(key))
	}
	if err := workload.InOrder(append(setup, w.separateLeaders)...); err != nil {
		return false, err
	}
	for _, m := range w.members {
		m.diskDelay.Store(int64(3 * time.Millisecond))
	}
	reply := make(chan error, 1)
	go func() {
		_, err := w.ask(victims[0], command...)
		reply <- err
	}()
	time.Sleep(after)
	replied = len(reply) > 0
	w.cut(victims[0], (victims[0]+2)%w.nodes) // so that the next step reaches only some leaders
	time.Sleep(15 * time.Millisecond)
	for _, i := range victims {
		w.members[i].kill(w.crash)
	}
	acknowledged := <-reply == nil

	writer := (victims[0] + 1) % w.nodes
	if len(victims) == w.nodes {
		err = errors.Join(w.heal(), w.members[writer].ready())
	}
	for _, key := range keyInEach {
		err = errors.Join(err, w.until(resumeIn, func() error {
			_, err := w.ask(writer, "SET", "{"+key+"}later", "1")
			return err
		}))
	}
	err = errors.Join(err, w.heal(), w.resumed(), w.partitionsAgree("GET"), w.partitionsAgree("FCALL", "f", "1"))
	for _, key := range keyInEach {
		err = errors.Join(err, w.has("{"+key+"}later", "1"))
	}
	switch {
	case acknowledged && command[0] == "FUNCTION":
		err = errors.Join(err, w.expect(0, "FCALL f 1 a", "2")())
	case acknowledged:
		err = errors.Join(err, w.has("a", nil))
	}
	return replied, err
}

func TestBroadcastsDisturbNoOtherClient(t *testing.T) {
	inCluster(t, func(w *world) { w.parts = 3 }, func(w *world) []func() error {
		var broadcasts []func() error
		for i, line := range slices.Repeat([]string{"SWAPDB 1 2", "SCRIPT FLUSH", "FUNCTION FLUSH", "SWAPDB 2 3"}, 5) {
			broadcasts = append(broadcasts, w.expect(i%w.nodes, line, "OK"), sleep(time.Duration(i)*time.Millisecond))
		}
		writesInOrder := func(c workload.Conn) error {
			var lines [][]string
			for _, key := range keyInEach {
				key = fmt.Sprintf("{%s}%p", key, c)
				lines = append(lines, []string{"SET", key, "1"}, []string{"INCR", key}, []string{"GET", key})
			}
			replies, err := c.Do(lines...)
			if got := fmt.Sprint(replies); err == nil && got != "["+strings.TrimSpace(strings.Repeat("OK 2 2 ", 3))+"]" {
				return fmt.Errorf("a pipeline returns %s", got)
			}
			return err
		}
		return []func() error{
			sleep(10 * time.Second), w.separateLeaders, w.during(func() error { return workload.InOrder(broadcasts...) }, writesInOrder),
		}
	})
}
