package mesh

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"
)

// The budgets of the lanes: how many bytes of log entries may await a response.
const (
	// expressBudget is small, because it bounds the data that a heartbeat or a vote can be queued behind.
	expressBudget = 128 << 10
	bulkBudget    = 32 << 20
	// laneQueue bounds a lane's send queue. It leaves space for the frames' headers in addition to the budget.
	laneQueue = 2 * bulkBudget
)

// lane is the dialling side of a connection that carries the Raft requests of all groups to one peer, and their responses. It needs no
// timeout: the peer responds to every request within raftTime, and a silent peer loses its connections.
type lane struct {
	*frames
	budget    *semaphore.Weighted
	roundTrip atomic.Int64 // near the lowest of recent heartbeats, in ns; 0 on the bulk lane, which has none

	mu      sync.Mutex // guards the fields below
	last    uint64
	waiting map[uint64]exchange // by request ID; nil once the lane is closed
}

type laneKey struct {
	node    uint64
	purpose purpose
}

// exchange is a request that awaits its response.
type exchange struct {
	response any         // the response is decoded into this
	reserved int64       // bytes of the lane's budget, released when the exchange ends
	done     func(error) // called exactly once; must not block
}

// lane returns the open lane to a node, and dials it if necessary. Concurrent callers share one attempt.
func (m *Mesh) lane(node uint64, p purpose) (*lane, error) {
	key := laneKey{node, p}
	if l, ok := m.lanes.Load(key); ok {
		return l.(*lane), nil
	}
	l, err, _ := m.laneDials.Do(fmt.Sprint(key), func() (any, error) {
		if l, ok := m.lanes.Load(key); ok {
			return l, nil
		}
		return m.dialLane(key)
	})
	if err != nil {
		return nil, err
	}
	return l.(*lane), nil
}

func (m *Mesh) dialLane(key laneKey) (*lane, error) {
	ctx, cancel := context.WithTimeout(context.Background(), raftTime)
	defer cancel()
	c, err := m.connect(ctx, key.node, key.purpose, 0)
	if err != nil {
		return nil, err
	}
	l := &lane{frames: newFrames(c.conn, laneQueue), budget: semaphore.NewWeighted(bulkBudget), waiting: map[uint64]exchange{}}
	if key.purpose == forExpress {
		l.budget = semaphore.NewWeighted(expressBudget)
	}
	m.lanes.Store(key, l)
	closed := func(err error) {
		m.lanes.Delete(key)
		m.conns.release(c.trackedConn)
		l.failAll(errors.Join(errLost, unlessClosed(err)))
	}
	if !m.run(func() { closed(l.serve(l.receive)) }) {
		closed(ErrEnded)
		return nil, ErrEnded
	}
	return l, nil
}

// reserveLane returns the lane for a request with size bytes of log entries, and how much of its budget the caller now holds. That is
// the express lane if its budget allows. Otherwise reserveLane waits for the budget of the bulk lane.
func (m *Mesh) reserveLane(node uint64, size int64) (l *lane, reserved int64, err error) {
	l, err = m.lane(node, forExpress)
	if err != nil || l.budget.TryAcquire(size) {
		return l, size, err
	}
	l, err = m.lane(node, forBulk)
	if err != nil {
		return nil, 0, err
	}
	size = min(size, bulkBudget)
	return l, size, l.budget.Acquire(context.Background(), size) // bounded, because every exchange ends
}

// entriesSize returns the size of the log entries in a request.
func entriesSize(request any) (size int64) {
	if a, ok := request.(*raft.AppendEntriesRequest); ok {
		for _, e := range a.Entries {
			size += int64(len(e.Data))
		}
	}
	return size
}

// exchange sends a request of a group to a node, and blocks until the response has arrived. It retries once if the lane breaks at
// once: the connection may have died earlier with the peer's previous process, and a vote lost that way would cost an election.
func (m *Mesh) exchange(node uint64, group uint32, request, response any) error {
	began := time.Now()
	err := m.exchangeOnce(node, group, request, response)
	if errors.Is(err, errLost) && time.Since(began) < pingEvery {
		return m.exchangeOnce(node, group, request, response)
	}
	return err
}

func (m *Mesh) exchangeOnce(node uint64, group uint32, request, response any) error {
	l, reserved, err := m.reserveLane(node, entriesSize(request))
	if err != nil {
		return err
	}
	began, result := time.Now(), make(chan error, 1)
	l.start(group, request, exchange{response, reserved, func(err error) { result <- err }})
	err = <-result
	if err == nil && isHeartbeat(request) {
		old, took := l.roundTrip.Load(), int64(time.Since(began))
		l.roundTrip.Store(min(took, old+(took-old)/8))
	}
	return err
}

// start sends a request without blocking. A failure is reported through x.done.
func (l *lane) start(group uint32, request any, x exchange) {
	l.mu.Lock()
	if l.waiting == nil {
		l.mu.Unlock()
		l.finish(x, errLost)
		return
	}
	l.last++
	id := l.last
	l.waiting[id] = x
	l.mu.Unlock()

	if c := encodeRequest(id, group, request); !l.send(c.buf, c.payloads...) {
		_ = l.conn.Close() // the budget keeps the queue from filling up, so the connection is unusable; closing it fails the exchange
	}
}

func (l *lane) finish(x exchange, err error) {
	l.budget.Release(x.reserved)
	x.done(err)
}

// receive handles a frame from the peer.
func (l *lane) receive(frame []byte) error {
	c, frameType, id := decodeFrame(frame)
	l.mu.Lock()
	x, ok := l.waiting[id]
	l.mu.Unlock()
	var err error
	switch {
	case !ok || c.failed:
		return errUnexpected
	case frameType == laneError:
		err = &RemoteError{Text: string(c.buf)}
	default:
		c.message(x.response)
		if frameType != laneResponse || !c.complete() {
			return errUnexpected
		}
	}
	l.mu.Lock()
	delete(l.waiting, id)
	l.mu.Unlock()
	l.finish(x, err)
	return nil
}

// failAll ends the pending exchanges after the connection has closed, and rejects further ones.
func (l *lane) failAll(err error) {
	l.mu.Lock()
	waiting := l.waiting
	l.waiting = nil
	l.mu.Unlock()
	for _, x := range waiting {
		l.finish(x, err)
	}
}
