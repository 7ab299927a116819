package forward_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
	"github.com/millrace-io/millrace/server/routing/forward"
)

// partition stands for the replicated state of a partition. Its replicas run no command: they record it, and reply with its key.
type partition struct {
	mu       sync.Mutex
	sessions map[uint64]uint64
	ran      []string
	kept     []replication.Kept
	leader   atomic.Uint64
	stuck    atomic.Bool // nothing commits, so no session begins
	afterRun func()      // is called between running a command and sending its reply
	answered atomic.Uint64
	instead  func(*replication.Request) // if not nil, is called instead of running a command
}

// replica implements forward.Replica.
type replica struct {
	forward.Replica
	*partition
	server *forward.Server
}

func (r *replica) Submit(requests []*replication.Request) {
	for _, q := range requests {
		if q.Forwarded.Session != r.Current(q.Forwarded.Node) {
			q.To.Fill(replication.Elsewhere, nil)
			continue
		}
		if r.instead != nil {
			r.instead(q)
			continue
		}
		r.mu.Lock()
		r.ran = append(r.ran, string(q.Args[1]))
		r.kept = append(r.kept, replication.Kept{Number: q.Forwarded.Number, Outcome: replication.Ran, Replies: q.Args[1:2]})
		r.mu.Unlock()
		r.afterRun()
		q.To.Fill(replication.Ran, q.Args[1])
	}
	r.server.Flush()
}

func (r *replica) Begin(node, session uint64, to replication.Replier) {
	if r.stuck.Load() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sessions[node] = session
	to.Fill(replication.Ran, nil)
}

func (r *replica) Current(node uint64) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sessions[node]
}

func (r *replica) MissedReplies(_, heard uint64) ([]replication.Kept, uint64, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.kept[min(int(heard), len(r.kept)):], uint64(len(r.kept)), true
}

func (r *replica) Leader() (node, term uint64, known bool)     { return r.leader.Load(), 1, true }
func (r *replica) Answered() uint64                            { return r.answered.Load() }
func (*replica) Slots() hashslot.Assignment                    { return hashslot.Assignment{Range: hashslot.All} }
func (*replica) Cancel(q *replication.Request)                 { q.To.Fill(replication.Dropped, nil) }
func (*replica) Accepts() bool                                 { return true }
func (*replica) Prepare(*replication.Request, time.Time) error { return nil }

// world is node 1, which forwards, and nodes 2 and 3, which have the replicas. It is also each node's router, frontend and cluster.
type world struct {
	forward.Frontend
	forward.Router
	partition
	down    [4]atomic.Bool // by node
	frozen  [4]atomic.Bool // by node: it sends nothing, but counts as up
	flushed atomic.Int32   // how often all tracked keys were invalidated
	client  *forward.Client
	rounds  *replication.Rounds
	replies chan string
}

func (*world) Flush()                                   {}
func (*world) Tracks() bool                             { return false }
func (w *world) Changed(*replication.Request, []string) { w.flushed.Add(1) }

func (w *world) ReplicaNodes(replication.PartitionID) []uint64 {
	return slices.DeleteFunc([]uint64{2, 3}, func(node uint64) bool { return w.down[node].Load() })
}

func (w *world) Fill(_ replication.Outcome, reply []byte) { w.replies <- string(reply) }

func (w *world) Returned(r *replication.Request) { w.replies <- "returned " + string(r.Args[1]) }

func (w *world) submit(keys ...string) { w.pass(w.client.Submit, keys...) }

func (w *world) pass(to func([]*replication.Request), keys ...string) {
	for _, key := range keys {
		args := [][]byte{[]byte("INCR"), []byte(key)}
		command, _ := table.Resolve(args)
		to([]*replication.Request{{Kind: replication.Change, Args: args, Op: command, Keys: new(commands.Keys), To: w}})
	}
}

// table is that of version 0.5.0, which lacks XQ.JOB.
var table = commandstest.TableAt(5)

func inWorld(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{partition: partition{sessions: map[uint64]uint64{}, afterRun: func() {}}, replies: make(chan string, 10)}
		w.rounds = replication.NewRounds()
		w.leader.Store(2)
		network := rpctest.Network{Drop: func(from, to uint64) bool { return w.frozen[from].Load() || w.down[from].Load() || w.down[to].Load() }}
		node := func(id uint64) *forward.Forwarder {
			return forward.New(forward.Options{RPC: network.Add(id), Boot: 1, Table: table, Front: w, Router: w, Cluster: w, Rounds: w.rounds})
		}
		for _, id := range []uint64{2, 3} {
			r := &replica{partition: &w.partition}
			r.server = node(id).NewServer(0, r)
			r.server.Open()
			defer r.server.Close()
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		f := node(1)
		f.Connect(ctx, &running, 0)
		w.client = f.Clients()[0]
		test(t, w)
	})
}

func TestRequestsRunInTheirOrder(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.submit("a", "b", "c")
		if got := <-w.replies + <-w.replies + <-w.replies; got != "abc" || !slices.Equal(w.ran, []string{"a", "b", "c"}) {
			t.Errorf("replies %q, ran %q", got, w.ran)
		}
	})
}

func TestBusyWritesWaitForTheirRound(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		synctest.Wait()
		began := time.Now()
		for range 100 { // a lone client, so fast that rounds apply
			w.pass(w.client.Queue, "a")
			w.rounds.Start()
			<-w.replies
		}
		synctest.Wait() // a client that is still awake sends all that is queued
		w.pass(w.client.Queue, "b", "c")
		synctest.Wait()
		if len(w.replies) > 0 {
			t.Error("a write was sent before its round")
		}
		w.submit("d") // it takes the queued writes along, so their round has nothing to wait for
		got := <-w.replies + <-w.replies + <-w.replies
		synctest.Wait()
		w.rounds.Start()
		synctest.Wait()
		w.pass(w.client.Queue, "e", "f")
		w.rounds.Start()
		got += <-w.replies + <-w.replies
		if took := time.Since(began); got != "bcdef" || took > 0 {
			t.Errorf("got the replies %q after %v, want bcdef without a delay", got, took)
		}
	})
}

// Until the session ends, clients keep cached keys whose invalidations they no longer receive.
func TestIdleClientLeavesASilentServerAfterThreeSeconds(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		time.Sleep(time.Second)
		synctest.Wait()
		w.frozen[2].Store(true)
		w.flushed.Store(0)
		time.Sleep(2900 * time.Millisecond)
		early := w.flushed.Load()
		time.Sleep(250 * time.Millisecond)
		if late := w.flushed.Load(); early != 0 || late == 0 {
			t.Errorf("%d invalidations after 2.9 s, and %d after 3.15 s", early, late)
		}
	})
}

// A local replica that serves the node for a moment replaces the client's session. If a request then
// returned to the router, a later one could overtake it in the next session.
func TestRequestsOfAReplacedSessionRunInTheirOrder(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		synctest.Wait()
		w.mu.Lock()
		w.sessions[1]++
		w.mu.Unlock()
		w.submit("a")
		synctest.Wait()
		w.client.Unlinked(2)
		synctest.Wait()
		w.submit("b")
		if got := <-w.replies + <-w.replies; got != "ab" || !slices.Equal(w.ran, []string{"a", "b"}) {
			t.Errorf("replies %q, ran %q", got, w.ran)
		}
	})
}

// The router holds it back until the flush has ended.
func TestBlockedRequestThatResumesDuringAFlushIsReturned(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.instead = func(q *replication.Request) { q.To.(replication.WaitingReplier).Waiting(q.Args, time.Time{}) }
		args := [][]byte{[]byte("BLPOP"), []byte("a"), []byte("0")}
		command, _ := table.Resolve(args)
		w.client.Submit([]*replication.Request{{Kind: replication.Change, Args: args, Op: command, Keys: new(commands.Keys), To: w}})
		synctest.Wait()
		w.instead = func(q *replication.Request) {
			q.To.Fill(replication.Ran, commands.AppendError(nil, commands.ErrBroadcastPending))
		}
		w.down[2].Store(true)
		w.leader.Store(3)
		if got := <-w.replies; got != "returned a" {
			t.Errorf("got %q", got)
		}
	})
}

func TestRequestWhoseReplyIsLostRunsOnce(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.afterRun = func() {
			w.down[2].Store(true)
			w.leader.Store(3)
		}
		w.submit("a")
		first := <-w.replies
		w.submit("b")
		if got := first + <-w.replies; got != "ab" || !slices.Equal(w.ran, []string{"a", "b"}) {
			t.Errorf("replies %q, ran %q", got, w.ran)
		}
	})
}

func TestErrorSaysWhetherARequestMayHaveRun(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.afterRun = func() {
			w.down[2].Store(true)
			w.down[3].Store(true)
		}
		for _, want := range []string{"-UNCERTAIN", "-CLUSTERDOWN"} { // only the first request is sent
			w.submit("a")
			if got := <-w.replies; !strings.HasPrefix(got, want) {
				t.Errorf("reply %q, want %s", got, want)
			}
		}
	})
}

func TestTimeoutTellsOverloadFromALostQuorum(t *testing.T) {
	const down, overloaded = "-CLUSTERDOWN The cluster is down", "-CLUSTERDOWN overloaded"
	for name, c := range map[string]struct {
		leader uint64
		down   []int
		want   string
	}{
		"a leader":             {2, nil, overloaded},
		"a follower is down":   {2, []int{3}, overloaded},
		"no leader":            {0, nil, down},
		"no replica reachable": {2, []int{2, 3}, down},
	} {
		inWorld(t, func(t *testing.T, w *world) {
			synctest.Wait()
			w.stuck.Store(true)
			w.leader.Store(c.leader)
			for _, node := range c.down {
				w.down[node].Store(true)
			}
			w.client.Unlinked(2)
			synctest.Wait()
			w.submit("a")
			if got := <-w.replies; !strings.HasPrefix(got, c.want) {
				t.Errorf("%s: reply %q, want %s", name, got, c.want)
			}
		})
	}
}

func (w *world) wantOldestAfter(t *testing.T, wait, want time.Duration) {
	t.Helper()
	time.Sleep(wait)
	synctest.Wait()
	if got := w.client.OldestWrite(); got != want {
		t.Errorf("the oldest write has waited for %s, want %s", got, want)
	}
}

func TestOldestWriteCountsOnlyStalledWrites(t *testing.T) {
	const timeout = 10 * time.Second
	fail := func(after time.Duration, o replication.Outcome, reply []byte) func(*replication.Request) {
		return func(q *replication.Request) {
			time.AfterFunc(after, func() { q.To.Fill(o, reply) })
		}
	}
	block := func(q *replication.Request) { q.To.(replication.WaitingReplier).Waiting(q.Args, time.Time{}) }
	overloaded := fail(0, replication.NotRun, replication.ReplyTimedOut(true))
	for name, c := range map[string]struct {
		server                    func(*replication.Request)
		wait, want, afterProgress time.Duration
	}{
		"committed":           {nil, time.Second, 0, 0},
		"blocked on a key":    {block, time.Minute, 0, 0},
		"not committed":       {func(*replication.Request) {}, 6 * time.Second, 6 * time.Second, 7 * time.Second},
		"timed out":           {fail(timeout, replication.Uncertain, replication.ReplyUncertain()), timeout + time.Second, timeout, 0},
		"reply lost":          {fail(0, replication.Uncertain, replication.ReplyUncertain()), time.Second, 0, 0},
		"interrupted":         {fail(0, replication.NotRun, replication.ReplyInterrupted()), time.Second, 0, 0},
		"overloaded":          {overloaded, time.Second, timeout, 0},
		"overloaded long ago": {overloaded, time.Minute, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.instead = c.server
				w.submit("a")
				w.wantOldestAfter(t, c.wait, c.want)
				w.answered.Add(1)
				w.wantOldestAfter(t, time.Second, c.afterProgress)
			})
		})
	}
}

func TestOldestWriteCountsWhileNoSessionBegins(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		synctest.Wait()
		w.stuck.Store(true)
		w.client.Unlinked(2)
		w.wantOldestAfter(t, time.Second, 0)
		w.submit("a")
		w.wantOldestAfter(t, 6*time.Second, 6*time.Second)
		<-w.replies
		w.wantOldestAfter(t, time.Second, 10*time.Second)
		w.stuck.Store(false)
		w.answered.Add(1)
		w.wantOldestAfter(t, 4*time.Second, 0)
	})
}

func TestReadThatAnOlderNodeLacksNamesTheVersion(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		args := commands.ArgsOf([]string{"XQ.JOB", "jobs", "g", "1-0"})
		w.client.Submit([]*replication.Request{{Kind: replication.Read, Args: args, Op: control.NewTable().Named(args), Keys: new(commands.Keys), To: w}})
		if got := <-w.replies; !strings.HasPrefix(got, "-ERR XQ.JOB requires Millrace 0.6.0") {
			t.Errorf("reply %q", got)
		}
	})
}
