package pubsub

import (
	"slices"

	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/internal/stats"
)

// Names returns the channels, patterns or shard channels that have subscribers and match a glob
// pattern, in byte order.
func (r *Registry) Names(k Kind, pattern []byte) []string {
	r.mu.RLock()
	var names []string
	for name := range r.topics[k] {
		if glob.Match(pattern, name) {
			names = append(names, name)
		}
	}
	r.mu.RUnlock()
	slices.Sort(names)
	return names
}

// AllNames is like Names, but includes the subscriptions on all nodes.
func (r *Registry) AllNames(k Kind, pattern []byte) []string {
	return r.remote.merge(r.Names(k, pattern), k, pattern)
}

// Subscribers returns how many clients of this node have subscribed to exactly this channel,
// pattern or shard channel.
func (r *Registry) Subscribers(k Kind, name []byte) int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if t := r.topics[k][string(name)]; t != nil {
		return len(t.subs)
	}
	return 0
}

// Stats returns the current counts.
func (r *Registry) Stats() stats.PubSub {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return stats.PubSub{
		Clients: r.clients, Channels: len(r.topics[Channel]), Patterns: len(r.topics[Pattern]), ShardChannels: len(r.topics[Shard]),
	}
}
