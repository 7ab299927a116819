package sim

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/state/feature"
)

// topicSteps observes how a node applies the steps of changes to a whole topic. Polling would not do, because a client's command can
// finish a change.
type topicSteps struct {
	left    atomic.Int64 // the number of steps until reached receives
	reached chan string  // the name of that step; never closed
	settled atomic.Bool  // a change has been recorded as complete
}

func observeTopicSteps(m *member) *topicSteps {
	s := &topicSteps{reached: make(chan string, 1)}
	m.table = commandstest.TableAt(feature.Newest)
	s.observe(m.table.Lookup([]byte("xq.topic")))
	for _, name := range []string{commands.TopicEdit, commands.ShardUpdate, commands.TopicDelete, commands.ShardSync, commands.ShardActivate, commands.ShardDrop, commands.TopicSettle} {
		s.observe(m.table.Routed(name))
	}
	return s
}

func (s *topicSteps) observe(cmd *commands.Command) {
	run := cmd.Run
	cmd.Run = func(c *commands.Call) error {
		if cmd.Name == commands.TopicSettle {
			s.settled.Store(true)
		}
		if s.left.Add(-1) == 0 {
			s.reached <- cmd.Name
		}
		return run(c)
	}
}

// topicChange is a command for a whole topic. setup prepares for it, and check verifies its effect on all shards.
type topicChange struct {
	line         string
	setup, check func(w *world, node int) error
}

// The node that runs a change loses power at each of its steps in turn. The other nodes finish the change without any request.
func TestTopicChangeIsFinishedAfterAKill(t *testing.T) {
	filled := func(w *world, node int) error {
		return workload.InOrder(w.expect(node, createTopic, "OK"), w.addsTo(node, 0, 1, 2, 3))
	}
	full := func(w *world, node int) (err error) {
		for shard := range topicShards {
			err = errors.Join(err, w.expect(node, "XADD c * k "+valueIn(shard), "FULL")())
		}
		return err
	}
	for _, change := range []topicChange{
		{createTopic, (*world).isEmpty, func(w *world, node int) error { return w.addsTo(node, 0, 1, 2, 3)() }},
		{"DEL c", filled, (*world).isEmpty},
		{"XGROUP CREATE c g 0", filled, func(w *world, node int) error { return w.delivers(node, "ann", topicShards)() }},
		{"XQ.SET c REFUSE 1 PERSHARD", filled, full},
	} {
		t.Run(strings.Fields(change.line)[0], func(t *testing.T) {
			var observers []*topicSteps
			prepare := func(w *world) {
				threePartitions(w)
				for _, m := range w.members {
					observers = append(observers, observeTopicSteps(m))
				}
			}
			inCluster(t, prepare, func(w *world) []func() error {
				return []func() error{func() error { return w.killAtEachTopicStep(change, observers) }}
			})
		})
	}
}

func (w *world) killAtEachTopicStep(change topicChange, observers []*topicSteps) error {
	for n, step := int64(1), ""; step != commands.TopicSettle; n++ {
		victim := w.leader()
		survivor := (victim + 1) % nodes
		kill := func() error {
			observers[survivor].settled.Store(false)
			observers[victim].left.Store(n)
			go func() { _, _ = w.ask(victim, strings.Fields(change.line)...) }() // the kill ends it
			select {
			case step = <-observers[victim].reached:
			case <-time.After(resumeIn):
				return fmt.Errorf("node %d has not reached the step", victim)
			}
			w.trace.fault("power loss at " + step)
			w.members[victim].kill(w.crash)
			return nil
		}
		settled := func() error {
			if !observers[survivor].settled.Load() {
				return fmt.Errorf("node %d has not seen the end of the change", survivor)
			}
			return nil
		}
		err := workload.InOrder(
			func() error { return change.setup(w, victim) }, w.converged, w.unevenLinks, kill,
			func() error { return w.until(resumeIn, settled) },
			func() error { return change.check(w, survivor) },
			w.heal, w.expect(survivor, "FLUSHALL", "OK"))
		if err != nil {
			return fmt.Errorf("kill %d, at %s: %w", n, step, err)
		}
	}
	return nil
}
