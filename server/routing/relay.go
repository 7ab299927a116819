package routing

import (
	"time"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp"
)

// Timed is a replier that accumulates its command's execution time. again is set when a blocked command runs again, which does not
// count as another call.
type Timed interface {
	Took(d time.Duration, again bool)
}

// Relay is a replier that wraps a client's replier. It forwards execution times, the client's identity, and permission checks.
type Relay struct{ To replication.Replier }

var (
	_ resp.Requester = Relay{}
	_ Timed          = Relay{}
)

// client returns the replier that finally gets the reply.
func (r Relay) client() replication.Replier { return ClientOf(r.To) }

// Took implements Timed.
func (r Relay) Took(d time.Duration, again bool) {
	if t, ok := r.To.(Timed); ok {
		t.Took(d, again)
	}
}

// Client implements resp.Requester.
func (r Relay) Client() (addr, name string) {
	if r, ok := r.To.(resp.Requester); ok {
		return r.Client()
	}
	return "", ""
}

// Refused implements the method of replication.Guarded.
func (r Relay) Refused() []byte {
	if g, ok := r.To.(replication.Guarded); ok {
		return g.Refused()
	}
	return nil
}

// Waiting implements the method of replication.WaitingReplier.
func (r Relay) Waiting(args [][]byte, until time.Time) {
	if w, ok := r.To.(replication.WaitingReplier); ok {
		w.Waiting(args, until)
	}
}

// Pinned is the replier of a request that must run in the one partition to which it is routed. If its slots move, the request ends with
// the outcome Elsewhere. Every sequence is pinned.
type Pinned interface{ IsPinned() bool }

func isPinned(q *replication.Request) bool {
	p, ok := q.To.(Pinned)
	return q.Sequence || ok && p.IsPinned()
}

// ClientOf unwraps any relays around a replier, and returns the client's own replier.
func ClientOf(to replication.Replier) replication.Replier {
	if r, ok := to.(interface{ client() replication.Replier }); ok {
		return r.client()
	}
	return to
}
