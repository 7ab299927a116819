package pubsub

import (
	"slices"

	"github.com/millrace-io/millrace/glob"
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

// Stats holds the number of subscribed clients, and the number of topics of each kind.
type Stats struct {
	Clients int
	Topics  [kinds]int
}

// Stats returns the current counts.
func (r *Registry) Stats() Stats {
	r.mu.RLock()
	defer r.mu.RUnlock()
	c := Stats{Clients: r.clients}
	for k := range r.topics {
		c.Topics[k] = len(r.topics[k])
	}
	return c
}
