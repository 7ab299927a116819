package assembly

import (
	"context"
	"time"

	"github.com/millrace-io/millrace/internal/release"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/host/supervisor"
)

// stopWithin is how long a graceful stop waits for the commands that the node has read.
const stopWithin = 10 * time.Second

// serve serves clients until ctx ends or the node fails. On a graceful stop, it then completes the commands already received.
func (n *Node) serve(ctx context.Context, d *acceptor, ready func(addr string)) (err error) {
	if n.membership != nil {
		c := n.live.Config()
		n.membership.Observer.SetClientAddr(c.ClientAddress(n.addrs.first()), c.ClientTLSAddress(n.addrs.tls))
	}
	n.memory.Started()
	d.serveAll()
	n.life.serving.Store(true)
	defer n.life.serving.Store(false)
	if n.rpc != nil {
		n.rpc.SetStage(rpc.Serving)
		defer n.rpc.SetStage(rpc.Joined)
	}
	if n.addrs.plain != "" && n.addrs.tls != "" {
		n.logger.Info("also accepting TLS connections", "addr", n.addrs.tls)
	}
	n.sentinel.update()
	supervisor.Ready(n.logger, supervised{n}.Status())
	ready(n.addrs.first())
	n.recorder.Note("started, version "+release.Version, false)
	defer func() { n.recorder.Stopped(err) }()

	select {
	case <-ctx.Done():
		supervisor.Stopping(n.logger)
		n.finish(ctx)
	case <-n.life.quit:
		n.logStop()
		n.finish(ctx)
	case <-n.leaving():
		n.sentinel.resign(ctx)
		n.http.endStreams(ctx)
		close(n.life.stopping)
		n.drain(ctx)
		err = n.leave(ctx)
	case err = <-n.life.failed:
		close(n.life.stopping)
	}
	return err
}

// finish stops the node gracefully: it transfers leadership to other nodes, completes the commands
// already received, and archives their writes.
func (n *Node) finish(ctx context.Context) {
	n.sentinel.resign(ctx)
	n.http.endStreams(ctx) // before the drain, because ending a streaming call runs commands
	n.handOver(ctx)
	close(n.life.stopping)
	n.drain(ctx)
	ctx, done := n.life.untilBroken(context.WithoutCancel(ctx))
	defer done()
	n.archiver.Finish(ctx)
}

// drain stops reading from clients, and waits at most stopWithin for the commands already received to be answered.
func (n *Node) drain(ctx context.Context) {
	deadline, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopWithin)
	defer cancel()
	drain, drained := n.life.untilBroken(deadline)
	defer drained()
	if n.front.Shutdown(drain) != nil && deadline.Err() != nil {
		// A client that does not read its replies must not keep the node from stopping, and is not a failure of the node.
		n.logger.Warn("stopped before all clients had read their replies", "code", "node-shutdown-timeout", "waited", stopWithin)
	}
}
