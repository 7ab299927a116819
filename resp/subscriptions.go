package resp

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/resp/wire"
)

// subscriptions is what a client listens to: channels, patterns and MONITOR output. Only the owner
// changes it, under the session's lock, and then passes listens to replyQueue.setListening.
type subscriptions struct {
	counts  pubsub.Counts
	bytes   int // approximate memory of the subscriptions
	monitor bool
}

// record stores the counts after a change to one subscription, whose name has the given length.
func (p *subscriptions) record(n pubsub.Counts, length int) {
	p.bytes += (n.Total() - p.counts.Total()) * (length + perSubscription)
	p.counts = n
}

// clear forgets all channels and patterns.
func (p *subscriptions) clear() { p.counts, p.bytes = pubsub.Counts{}, 0 }

func (p *subscriptions) setMonitor(on bool) { p.monitor = on }

// listens reports whether the client receives pub/sub messages or MONITOR output.
func (p *subscriptions) listens() bool { return p.counts.Any() || p.monitor }

// check rejects a command if the client could not distinguish its reply from a message, or if a
// monitor accesses keys. Redis treats monitors as a kind of replica.
func (p *subscriptions) check(c *commands.Command, proto wire.Proto) error {
	switch {
	case proto == wire.RESP2 && !c.Has(commands.InSubscribed) && p.counts.Any():
		return commands.ErrInSubscribed(c)
	case p.monitor && (c.NeedsPartition() || c.Class == commands.Deferred):
		return commands.ErrMonitorReads
	}
	return nil
}
