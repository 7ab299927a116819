package assembly

import (
	"context"
	"time"
)

// supervised implements supervisor.Node.
type supervised struct{ n *Node }

// Status implements supervisor.Node. It does not check whether the node answers PING.
func (s supervised) Status() string {
	if !s.n.life.serves() {
		return ""
	}
	if w := s.n.collector.Health.WritesAfter(0); w.Refused() {
		return w.String()
	}
	return "accepting commands on " + s.n.addrs.first()
}

// WaitingForPeers implements supervisor.Node.
func (s supervised) WaitingForPeers() (what string, waits bool) {
	if s.n.life.serves() || s.n.membership == nil {
		return "", false
	}
	_, _, waits = s.n.membership.Cluster.Links.Minority()
	if waits {
		what = s.n.collector.Health.WaitsFor()
	}
	return what, waits
}

// Ping implements supervisor.Node.
func (s supervised) Ping(ctx context.Context, within time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	return s.n.pulse.ping(ctx)
}
