package assembly

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/millrace-io/millrace/resp"
)

// quietStart is how long clients wait without a reply while the node starts. Most starts are faster.
const quietStart = time.Second

// acceptor accepts client connections. During a slow start, clients first get an error that states what the node is waiting for. Once
// the node has loaded its data, and thus its users, the RESP server runs and answers commands without keys.
type acceptor struct {
	n        *Node
	ctx      context.Context // the context in which the RESP server runs
	shut     context.CancelFunc
	running  sync.WaitGroup
	opening  sync.Once
	early    sync.WaitGroup
	endEarly context.CancelFunc
}

func (n *Node) newAcceptor(ctx context.Context) *acceptor {
	d := &acceptor{n: n}
	d.ctx, d.shut = context.WithCancel(ctx)
	early, end := context.WithCancel(d.ctx)
	d.endEarly = end
	d.early.Go(func() { d.serveEarly(early) })
	return d
}

// serveEarly serves clients that connect during startup, as far as possible, until ctx ends.
func (a *acceptor) serveEarly(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-time.After(quietStart):
	}
	loading, loaded := context.WithCancel(ctx)
	defer loaded()
	a.early.Go(func() {
		select {
		case <-a.n.dataRead():
			if a.n.knowsUsers() { // otherwise it could accept revoked credentials
				loaded()
			}
		case <-loading.Done():
		}
	})
	a.n.front.ReplyLoading(loading, a.n.collector.Health.WaitsFor)
	if ctx.Err() == nil {
		a.n.front.SetWaiting(a.n.collector.Health.WaitsFor)
		a.open()
	}
}

// open starts the RESP server, unless it is already running.
func (a *acceptor) open() {
	a.opening.Do(func() {
		if a.n.membership != nil {
			a.n.front.CountClientsFrom(a.n.membership.Cluster.FirstClientID())
		}
		a.running.Go(func() {
			if err := a.n.front.Run(a.ctx); !errors.Is(err, resp.ErrClosed) { // ErrClosed means that the server was stopped before it ran
				a.n.life.report(err)
			}
		})
	})
}

// serveAll ends the startup phase: from now on all commands are served.
func (a *acceptor) serveAll() {
	a.endEarly()
	a.early.Wait()
	a.n.front.SetWaiting(nil)
	a.open()
}

// close closes all connections.
func (a *acceptor) close() {
	a.shut()
	a.early.Wait()
	a.running.Wait()
}

// dataRead returns a channel that is closed once a starting node has loaded its data, and so may know its users. It returns nil if the
// users are known only at the end of startup: on a standalone node, on a standby, and when they come from a file.
func (n *Node) dataRead() <-chan struct{} {
	if c := n.live.Config(); n.membership == nil || c.ACLFile != "" || c.FirstUsers() != "" || n.partitions.Follows() {
		return nil
	}
	return n.membership.Cluster.Restored()
}
