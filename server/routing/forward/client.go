package forward

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/routing"
)

// Frontend is the node's front end, which has the client connections whose requests are forwarded.
type Frontend interface {
	// Flush is called after replies or messages were queued for connections, so that the front end sends them.
	Flush()

	// Emit notifies subscribers of an effect of the request with this Replier. to is nil if the request came from another node.
	Emit(to replication.Replier, e commands.Effect)
	// Tracks reports whether any connection uses client-side caching. Read records the keys that a request from such a connection has
	// read. Changed invalidates the keys that a request has changed, or all keys if keys is empty; r may be nil.
	Tracks() bool
	Read(r *replication.Request, keys [][]byte)
	Changed(r *replication.Request, keys []string)
}

// Client is the forwarding client for one partition. In this node's router it stands in for a partition that is served by other nodes.
type Client struct {
	forwarder  *Forwarder
	id         replication.PartitionID
	Front      Frontend
	Send       func(to uint64, body ...[]byte) bool
	stop       context.CancelFunc
	wake       syncx.Signal
	round      *replication.RoundMember
	backlog    atomic.Int64
	forwarded  atomic.Uint64
	share      atomic.Pointer[hashslot.Assignment]
	aclChanged atomic.Bool // set when ACL users have changed

	// answering is held while events are handled, so that events and replies stay in order. It is acquired before mu.
	answering sync.Mutex

	mu       sync.Mutex // guards the fields below, and the fields of the calls
	closed   bool
	last     uint64 // the number of the newest call
	calls    map[uint64]*call
	unsent   []*call                        // in submission order
	waiters  map[*replication.Request]*call // the calls that may block on a key
	busy     int                            // the number of sent calls that are not blocked on a key
	ran      []ranCall                      // calls that a new server reports as already executed; cleared when its session is established
	heard    uint64                         // the log index up to which all replies have arrived; see replication.Forwarded
	led      time.Time                      // when any server last reported a leader
	current  clientSession
	previous clientSession // the previous session, which still delivers notifications from before the current one began

	timedOut      time.Time // when a write last timed out
	timedOutIndex uint64    // the value of heard at that time
}

// call is a forwarded request that has no outcome yet.
type call struct {
	r      *replication.Request
	number uint64
	bytes  int64
	since  time.Time // when it was submitted, or last known to be blocked

	sent, waits bool
	resumed     bool   // it was blocked on an earlier server
	cancelled   bool   // the server was asked to cancel it
	reroute     bool   // it was cancelled so that the router can route it again
	refused     []byte // if not nil, the ACL error to reply with once the cancellation completes
	unblocks    []func(bool)
	parted      bool   // its connection has received a part of the reply
	parting     bool   // a goroutine is delivering a part
	afterPart   func() // fills the reply once that part is delivered
}

// newClient returns a Client that sends nothing before Run.
func newClient(f *Forwarder, id replication.PartitionID) *Client {
	a := &Client{
		forwarder: f, id: id, Front: f.o.Front, Send: rpc.ForwardMessage.Numbered(f.o.RPC, uint32(id)),
		wake: syncx.NewSignal(), calls: map[uint64]*call{}, waiters: map[*replication.Request]*call{},
	}
	a.round = f.o.Rounds.NewMember(a.wake)
	a.share.Store(new(hashslot.Assignment))
	return a
}

// Share returns the partition's slots, as last reported by a server.
func (cl *Client) Share() hashslot.Assignment { return *cl.share.Load() }

// Backlog returns the size of the requests without an outcome, in bytes.
func (cl *Client) Backlog() int64 { return cl.backlog.Load() }

// Forwarded returns how many requests were submitted.
func (cl *Client) Forwarded() uint64 { return cl.forwarded.Load() }

// Leader returns the partition's leader as reported by the server, or 0 if it is unknown.
func (cl *Client) Leader() uint64 {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	return cl.current.leader
}

// Idle reports whether all requests have an outcome.
func (cl *Client) Idle() bool {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	return len(cl.calls) == 0
}

// Blocked counts the requests that are blocked on a key.
func (cl *Client) Blocked() (b replication.Blocked) {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	for _, c := range cl.waiters {
		if c.waits {
			b.Requests, b.WithDeadline = b.Requests+1, b.WithDeadline+int(bit(c.r.Until != nil))
		}
	}
	return b
}

// Submit implements routing.Partition.
func (cl *Client) Submit(reqs []*replication.Request) {
	cl.put(reqs)
	cl.wake.Notify()
}

// put is like Submit, but wakes no goroutine.
func (cl *Client) put(reqs []*replication.Request) {
	reqs = withoutRuns(reqs)
	now, bytes := time.Now(), int64(0)
	cl.mu.Lock()
	if cl.closed {
		reqs := slices.Clone(reqs)
		go func() {
			for _, r := range reqs {
				r.To.Fill(replication.NotRun, replication.ReplyInterrupted())
			}
			cl.Front.Flush()
		}()
		cl.mu.Unlock()
		return
	}
	for _, r := range reqs {
		if r.Sequence && !keepForwardable(r) {
			go cl.returnSequence(r)
			continue
		}
		cl.last++
		c := &call{r: r, number: cl.last, bytes: sizeOf(r), since: now}
		cl.calls[c.number], cl.unsent, bytes = c, append(cl.unsent, c), bytes+c.bytes
		if routing.MayWait(r) {
			cl.waiters[r] = c
		}
	}
	cl.backlog.Add(bytes)
	cl.mu.Unlock()
	cl.forwarded.Add(uint64(len(reqs)))
}

// withoutRuns splits the runs among some requests, because a server keeps the reply of each forwarded request for a resend.
func withoutRuns(reqs []*replication.Request) (all []*replication.Request) {
	if !slices.ContainsFunc(reqs, func(r *replication.Request) bool { return r.Run != nil }) {
		return reqs
	}
	for _, r := range reqs {
		if r.Run != nil {
			all = append(all, r.Split()...)
		} else {
			all = append(all, r)
		}
	}
	return all
}

func sizeOf(r *replication.Request) (bytes int64) {
	for _, arg := range r.Args {
		bytes += int64(len(arg))
	}
	for _, c := range r.Exec {
		bytes += sizeOf(c)
	}
	return bytes
}

// Queue implements routing.Partition. Writes wait for the node's next round, so that they share messages.
func (cl *Client) Queue(reqs []*replication.Request) {
	if !changes(reqs[0]) {
		cl.Submit(reqs)
		return
	}
	cl.put(reqs)
	cl.round.Join(len(reqs))
}

// finishRound ends this partition's part in the node's round if no call is in flight, except blocked ones.
func (cl *Client) finishRound() {
	cl.mu.Lock()
	idle := cl.busy == 0
	cl.mu.Unlock()
	if idle {
		cl.round.Finish()
	}
}

// ReadNow implements routing.Partition.
func (cl *Client) ReadNow([]*replication.Request) (taken int, later bool) { return 0, false }

// Cancel implements routing.Partition.
func (cl *Client) Cancel(r *replication.Request) {
	r.Abandon()
	cl.mu.Lock()
	defer cl.mu.Unlock()
	if c := cl.waiters[r]; c != nil {
		cl.cancelLocked(c)
	}
}

// cancelLocked asks the server to cancel a blocked call. For an unsent call, the cancellation is sent after the request.
func (cl *Client) cancelLocked(c *call) {
	c.cancelled = true
	if c.sent && cl.current.welcomed {
		cl.current.events = appendEvent(cl.current.events, eventCancel, c.number)
		cl.wake.Notify()
	}
}

// Unblock implements routing.Partition.
func (cl *Client) Unblock(r *replication.Request, withError bool, done func(bool)) {
	cl.mu.Lock()
	c := cl.waiters[r]
	asks := c != nil && c.waits && cl.current.welcomed
	if asks {
		c.unblocks = append(c.unblocks, done)
		cl.current.events, cl.current.unblocked = appendEvent(cl.current.events, eventUnblock, c.number, bit(withError)), append(cl.current.unblocked, c)
	}
	cl.mu.Unlock()
	cl.wake.Notify()
	if !asks {
		done(false)
	}
}

// Waits implements routing.Partition.
func (cl *Client) Waits(r *replication.Request) bool {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	c := cl.waiters[r]
	return c != nil && c.waits && !r.Abandoned()
}

// Stepwise implements routing.Partition. This node does not know the groups.
func (cl *Client) Stepwise(int, []byte) bool { return true }

// ReturnWaiters implements routing.Partition. Each request is returned once the server has cancelled it.
func (cl *Client) ReturnWaiters() {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	for _, c := range cl.inOrderLocked() {
		if cl.waiters[c.r] != nil && !c.cancelled {
			c.reroute = true
			cl.cancelLocked(c)
		}
	}
}

// UsersChanged cancels the blocked requests whose users no longer have permission for them.
func (cl *Client) UsersChanged() {
	cl.aclChanged.Store(true)
	cl.wake.Notify()
}

func (cl *Client) checkACL() {
	cl.answering.Lock() // no reply is filled meanwhile
	defer cl.answering.Unlock()
	cl.mu.Lock()
	all := cl.inOrderLocked()
	cl.mu.Unlock()
	for _, c := range all {
		if to, ok := c.r.To.(replication.Guarded); ok && routing.MayWait(c.r) {
			if no := to.Refused(); no != nil {
				cl.mu.Lock()
				c.refused = no
				cl.cancelLocked(c)
				cl.mu.Unlock()
			}
		}
	}
}

func (cl *Client) inOrderLocked() []*call {
	all := make([]*call, 0, len(cl.calls))
	for _, c := range cl.calls {
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b *call) int { return cmp.Compare(a.number, b.number) })
	return all
}

// dropLocked forgets a call that has an outcome.
func (cl *Client) dropLocked(c *call) {
	delete(cl.calls, c.number)
	delete(cl.waiters, c.r)
	if !c.waits {
		cl.backlog.Add(-c.bytes)
		cl.busy -= int(bit(c.sent))
	}
}
