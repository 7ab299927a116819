package replication_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
)

// inSolo is the name prefix of tests whose sole voters run without Raft.
const inSolo = "TestInSolo/"

// A sole voter provides the same guarantees with and without Raft.
func TestInSolo(t *testing.T) {
	for _, test := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"OrderWithinOneSubmit", TestOrderWithinOneSubmit},
		{"ManySubmitters", TestManySubmitters},
		{"ReadNow", TestReadNow},
		{"LongReadSeesWhatStandsBeforeIt", TestLongReadSeesWhatStandsBeforeIt},
		{"WaiterIsServedInTheEntryThatServesIt", TestWaiterIsServedInTheEntryThatServesIt},
		{"WaitersAreServedFirstComeFirstServed", TestWaitersAreServedFirstComeFirstServed},
		{"Timeout", TestTimeout},
		{"Unblock", TestUnblock},
		{"CancelledWaiterIsNotServed", TestCancelledWaiterIsNotServed},
		{"PanicBeforeAChangeFailsTheCommandAlone", TestPanicBeforeAChangeFailsTheCommandAlone},
		{"ToldBeforeTheReply", TestMessagesLeaveBeforeTheReply},
		{"ReadNowIsToldOf", TestReadNowEmitsItsMessages},
		{"TransactionIsToldOfAsAWhole", TestTransactionEmitsItsMessagesTogether},
		{"ServedWaiterIsToldOf", TestServedWaiterEmitsItsMessages},
		{"ReplayIsNotTold", TestReplayEmitsNothing},
		{"PollsWhenTheWallClockIsSet", TestPollsWhenTheWallClockIsSet},
		{"OneWaiterIsPolledPerClass", TestOneWaiterIsPolledPerClass},
		{"PollsOfManyAges", TestPollsOfManyAges},
	} {
		t.Run(test.name, test.run)
	}
}

// appends is a journal of in-memory stores that records the number of entries in each Append.
type appends struct {
	to      []raft.LogStore
	entries []*raft.Log
	sizes   []int
	full    raft.LogStore // the log that is out of space
	met     bool          // an Append has tried to write to the full log
}

func (a *appends) Add(to raft.LogStore, e *raft.Log) {
	a.to, a.entries = append(a.to, to), append(a.entries, e)
}

func (a *appends) Append() (all bool, err error) {
	all = true
	a.sizes = append(a.sizes, len(a.entries))
	for i, e := range a.entries {
		if a.to[i] == a.full {
			all, a.met = false, true
			continue
		}
		kept := *e
		kept.Data = bytes.Clone(e.Data) // the bytes belong to the caller again
		if err := a.to[i].StoreLog(&kept); err != nil {
			return false, err
		}
	}
	a.to, a.entries = nil, nil
	return all, nil
}

// quartet is a standalone node with four partitions. Solo.Run is not running, so only callers of Help commit requests.
type quartet struct {
	*appends
	solo        *replication.Solo
	partitions  [4]*harness
	stores      [4]*raft.InmemStore
	reportsFull bool // a full log reports that once an Append has tried to write to it
}

func newQuartet(t *testing.T) *quartet {
	q := &quartet{appends: &appends{}}
	q.solo = replication.NewSolo(q.appends)
	q.solo.BePatient()
	for i := range q.partitions {
		h := &harness{t: t, lists: &lists{values: map[string][]string{}, since: map[string][]int64{}}, fatal: make(chan error, 1)}
		h.Partition = replication.New(h.lists, replication.Options{
			ID:     replication.PartitionID(i),
			Origin: replication.Origin{Node: 1, Boot: 1},
			Flush:  func() { h.flushes.Add(1) },
			Refuse: func(int64) error {
				if q.reportsFull && q.met && q.full == q.stores[i] {
					return errors.New("MISCONF full")
				}
				return nil
			},
			Fatal:  func(err error) { h.fatal <- err },
			Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
			Solo:   q.solo,
			Knows:  3,
		})
		q.partitions[i], q.stores[i] = h, raft.NewInmemStore()
		stores := replication.Stores{Log: q.stores[i], Stable: q.stores[i], Snapshots: raft.NewInmemSnapshotStore()}
		if err := h.Start(t.Context(), stores); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := h.Stop(); err != nil {
				t.Error(err)
			}
		})
	}
	return q
}

// push queues a change for each partition.
func (q *quartet) push(value string) (slots []slot) {
	for _, h := range q.partitions {
		r, s := h.request(replication.Change, "PUSH", "l", value)
		h.Queue([]*replication.Request{r})
		slots = append(slots, s)
	}
	return slots
}

func TestPartitionsOfSoloShareAnAppend(t *testing.T) {
	q := newQuartet(t)
	for i := range 3 {
		slots := q.push("v")
		if !q.solo.Help() {
			t.Fatal("who has time is not let help")
		}
		for _, s := range slots {
			s.want(t, fmt.Sprintf(":%d\r\n", i+1)) // the reply is there already, as no other goroutine commits
		}
	}
	if got := fmt.Sprint(q.sizes); got != "[4 4 4]" {
		t.Errorf("appends had %s entries, want [4 4 4]", got)
	}
}

// The command that moves entries to disk is internal. If it waited for a backlog that is larger than what
// it frees, memory would grow for as long as the clients write.
func TestInternalCommandDoesNotWaitForTheBacklog(t *testing.T) {
	q := newQuartet(t)
	h := q.partitions[0]
	var backlog int64
	internal, done := h.request(replication.Internal, "CALL")
	h.lists.call = func() {
		h.lists.call = func() { backlog = h.Backlog() }
		h.SubmitInternal(internal)
	}

	first, _ := h.request(replication.Change, "CALL")
	reqs := []*replication.Request{first}
	for range 8 {
		r, _ := h.request(replication.Change, "PUSH", "l", strings.Repeat("v", replication.MaxEntryBytes*2/3))
		reqs = append(reqs, r)
	}
	h.Queue(reqs)
	for h.Backlog() > 0 {
		q.solo.Help()
	}
	q.solo.Help()

	done.want(t, "+OK\r\n")
	if backlog < 3*replication.MaxEntryBytes {
		t.Errorf("the command ran before only %d bytes of requests", backlog)
	}
}

// An entry for which its log has no space waits, and blocks all later entries. The other partitions continue.
func TestSoloWaitsForSpace(t *testing.T) {
	q := newQuartet(t)
	q.full = q.stores[1]
	first := q.push("a")
	q.solo.Help()
	for i, s := range first {
		if i != 1 {
			s.want(t, ":1\r\n")
		}
	}
	second := q.push("b")
	q.solo.Help()
	second[0].want(t, ":2\r\n")
	select {
	case got := <-first[1].reply:
		t.Fatalf("answered %q, which is in no log", got)
	default:
	}
	q.full = nil
	q.push("c")
	q.solo.Help()
	first[1].want(t, ":1\r\n")
	second[1].want(t, ":2\r\n")
}

// If the log runs out of space after an entry was built, the entry leaves no trace: its writes are rejected, reads are answered, and
// waiters wait for the next entry.
func TestSoloTakesBackAnEntryWithoutSpace(t *testing.T) {
	q := newQuartet(t)
	h := q.partitions[1]
	take, taken := h.request(replication.Change, "TAKE", "l")
	h.Queue([]*replication.Request{take})
	q.solo.Help()
	h.waitBlocked(1)

	push, pushed := h.request(replication.Change, "PUSH", "other", "a")
	read, seen := h.request(replication.Read, "LEN", "other")
	h.Queue([]*replication.Request{push, read})
	q.full, q.reportsFull = q.stores[1], true
	q.solo.Help()
	pushed.want(t, "-MISCONF full\r\n")
	seen.want(t, ":0\r\n")

	q.full = nil
	for i, s := range q.push("b") {
		q.solo.Help()
		s.want(t, ":1\r\n")
		if i == 1 {
			taken.want(t, "$1\r\nb\r\n")
		}
	}
}

// An event loop must not wait for a state whose lock another goroutine holds.
func TestEventLoopDoesNotWaitForALockedState(t *testing.T) {
	q := newQuartet(t)
	held, release := make(chan bool), make(chan bool)
	go q.partitions[2].WithWriteLock(func() { held <- true; <-release })
	<-held
	slots := q.push("v")
	if q.solo.Help() {
		t.Error("helped, though a state is held up")
	}
	close(release)
	waittest.Until(t, "help is wanted again", q.solo.Help)
	for _, s := range slots {
		s.want(t, ":1\r\n")
	}
}

// Raft can open a group that Solo has written.
func TestRaftGoesOnBehindSolo(t *testing.T) {
	q := newQuartet(t)
	q.push("a")
	q.solo.Help()
	again := startOn(t, q.stores[0], 2, nil)
	again.submit(replication.Change, "PUSH", "l", "b").want(t, ":2\r\n")
}

// Event loops call Busy and Help concurrently. No request may be left waiting until the next one arrives.
func TestSoloAnswersEveryRequest(t *testing.T) {
	q := newQuartet(t)
	var loops, asking sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	asking.Go(func() { q.solo.Run(ctx) }) // takes over from a loop that has helped long enough
	done := make(chan struct{})
	asking.Go(func() {
		for {
			select {
			case <-done:
				return
			default:
				q.solo.Busy()
			}
		}
	})
	for i := range 4 {
		loops.Go(func() {
			h := q.partitions[i]
			for n := range 2000 {
				r, s := h.request(replication.Change, "PUSH", "l", "v")
				h.Queue([]*replication.Request{r})
				q.solo.Help()
				s.want(t, fmt.Sprintf(":%d\r\n", n+1))
			}
		})
	}
	loops.Wait()
	close(done)
	cancel()
	asking.Wait()
}

// A caller to which Busy has returned true waits for a flush. One must come even if the last reply was flushed
// before the call.
func TestSoloFlushesAfterItWasBusy(t *testing.T) {
	q := newQuartet(t)
	h := q.partitions[0]
	flushes := func(call func()) int64 {
		h.lists.call = call
		r, s := h.request(replication.Change, "CALL")
		before := h.flushes.Load() + q.partitions[3].flushes.Load()
		h.Queue([]*replication.Request{r})
		q.solo.Help()
		s.want(t, "+OK\r\n")
		return h.flushes.Load() + q.partitions[3].flushes.Load() - before
	}
	quiet := flushes(func() {})
	asked := flushes(func() {
		if !q.solo.Busy() {
			t.Error("not busy while it commits")
		}
	})
	if asked != quiet+1 {
		t.Errorf("%d flushes when somebody asked, %d when nobody did", asked, quiet)
	}
}
