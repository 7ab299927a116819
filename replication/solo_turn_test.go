package replication_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
)

// run starts Solo.Run, and stops it when the test ends.
func (q *quartet) run(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { q.solo.Run(ctx) })
	t.Cleanup(func() { cancel(); running.Wait() })
}

func (q *quartet) all() (all []*replication.Partition) {
	for _, h := range q.partitions {
		all = append(all, h.Partition)
	}
	return all
}

// submit submits a request as an event loop does.
func (q *quartet) submit(partition int, words ...string) slot {
	h := q.partitions[partition]
	r, s := h.request(replication.Change, words...)
	h.Queue([]*replication.Request{r})
	go q.solo.Help()
	return s
}

// hold submits a command that runs until end is called, and waits until it runs.
func (q *quartet) hold(partition int) (held slot, end func()) {
	begun, over := make(chan bool), make(chan bool)
	q.partitions[partition].lists.call = func() { begun <- true; <-over }
	held = q.submit(partition, "CALL")
	<-begun
	return held, func() { close(over) }
}

func (s slot) wantNone(t *testing.T) {
	t.Helper()
	select {
	case got := <-s.reply:
		t.Fatalf("got %q too early", got)
	default:
	}
}

// Commands that never end block only their own partitions, even when an event loop or Run itself runs them.
func TestLongCommandsHoldUpTheirPartitions(t *testing.T) {
	q := newQuartet(t)
	q.run(t)
	var held, behind []slot
	var ends []func()
	for i := range 3 {
		s, end := q.hold(i)
		held, ends = append(held, s), append(ends, end)
		behind = append(behind, q.submit(i, "PUSH", "behind", "v"), q.submit(i, "PUSH", "behind", "v"))
		for n := range 3 {
			for other := i + 1; other < 4; other++ {
				q.submit(other, "PUSH", fmt.Sprint("beside", i), "v").want(t, fmt.Sprintf(":%d\r\n", n+1))
			}
		}
	}
	for _, s := range append(held, behind...) {
		s.wantNone(t)
	}
	for i, end := range ends {
		end()
		held[i].want(t, "+OK\r\n")
		behind[2*i].want(t, ":1\r\n")
		behind[2*i+1].want(t, ":2\r\n")
	}
}

// A checkpoint that is requested during a long command is taken when the command ends. Requests queued after the command are not in
// the checkpoint, and the other partitions continue.
func TestCheckpointDuringALongCommand(t *testing.T) {
	q := newQuartet(t)
	q.run(t)
	_, end := q.hold(1)
	before := q.partitions[1].Applied()
	behind := q.submit(1, "PUSH", "l", "v")
	taken := make(chan []replication.Checkpoint)
	go func() {
		all, err := replication.Checkpoints(t.Context(), q.all(), q.solo)
		if err != nil {
			t.Error(err)
		}
		taken <- all
	}()
	waittest.Until(t, "the moment waits for the command", func() bool { return q.solo.AwaitsIdle(q.partitions[1].Partition) })
	q.submit(2, "PUSH", "l", "v").want(t, ":1\r\n")
	end()
	all := <-taken
	behind.want(t, ":1\r\n")
	for i, m := range all {
		if i != 1 && m.Index() != before || i == 1 && m.Index() != before+1 {
			t.Errorf("partition %d is in the moment up to entry %d; %d entries came before the command", i, m.Index(), before)
		}
	}
}

// A stopping partition still answers the running command.
func TestStopBesideALongCommand(t *testing.T) {
	q := newQuartet(t)
	q.run(t)
	held, end := q.hold(1)
	stopped := make(chan error)
	go func() { stopped <- q.partitions[1].Stop() }()
	waittest.Until(t, "the stop waits for the command", func() bool { return q.solo.AwaitsIdle(q.partitions[1].Partition) })
	q.submit(2, "PUSH", "l", "v").want(t, ":1\r\n")
	end()
	if err := <-stopped; err != nil {
		t.Error(err)
	}
	select {
	case <-held.reply:
	default:
		t.Error("stopped without a reply")
	}
}

// No request is lost while turns are handed off continually: each command of one partition ends only when another partition has
// answered.
func TestPassedTurnsAnswerEveryRequest(t *testing.T) {
	q := newQuartet(t)
	q.run(t)
	answered := make(chan bool)
	q.partitions[0].lists.call = func() { <-answered }
	const rounds = 20
	var clients sync.WaitGroup
	clients.Go(func() {
		for range rounds {
			q.submit(0, "CALL").want(t, "+OK\r\n")
		}
	})
	for i := 1; i < 4; i++ {
		clients.Go(func() {
			for n := range rounds {
				q.submit(i, "PUSH", "l", "v").want(t, fmt.Sprintf(":%d\r\n", n+1))
				if i == 1 {
					answered <- true
				}
			}
		})
	}
	clients.Wait()
}

func TestSlowPartitionDoesNotHoldTheCommitLock(t *testing.T) {
	q := newQuartet(t)
	q.solo.SetHandOffAt(time.Microsecond)
	h, held := q.partitions[0], false
	h.lists.call = func() {
		held = q.solo.Busy()
		time.Sleep(time.Millisecond)
	}
	queue := func() slot {
		r, s := h.request(replication.Change, "CALL")
		h.Queue([]*replication.Request{r})
		return s
	}
	for range 5 {
		s := queue()
		q.solo.Commit()
		s.want(t, "+OK\r\n")
	}
	if held {
		t.Error("other partitions had to wait for the fifth slow entry")
	}

	s := queue()
	if q.solo.Help() {
		t.Error("an event loop has applied a slow entry")
	}
	q.solo.Commit()
	s.want(t, "+OK\r\n")
	r, quick := q.partitions[1].request(replication.Change, "PUSH", "l", "v")
	q.partitions[1].Queue([]*replication.Request{r})
	if !q.solo.Help() {
		t.Error("an event loop does not commit beside a slow partition that is idle")
	}
	quick.want(t, ":1\r\n")
}
