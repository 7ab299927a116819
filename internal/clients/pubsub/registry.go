package pubsub

import (
	"slices"
	"sync"

	"github.com/millrace-io/millrace/glob"
)

// Registry holds the subscriptions of a node's clients. It is safe for concurrent use.
type Registry struct {
	// mu protects the fields below, every topic and every Subscriber.
	mu       sync.RWMutex
	topics   [kinds]map[string]*topic
	patterns patternList
	clients  int // subscribers with at least one subscription
	// changed, if set, is called under mu for each name that gains or loses a subscriber.
	changed func(k Kind, name string)

	remote RemoteCounts
}

// New returns an empty registry.
func New() *Registry {
	r := &Registry{}
	for k := range r.topics {
		r.topics[k] = make(map[string]*topic)
	}
	return r
}

// Watch sets a callback for each name that gains or loses a subscriber. The callback must not block or call the registry. Watch must
// be called before there are subscribers.
func (r *Registry) Watch(changed func(k Kind, name string)) { r.changed = changed }

// Remote returns the subscriber counts of other nodes.
func (r *Registry) Remote() *RemoteCounts { return &r.remote }

// Subscribe subscribes s to a name, unless s is already subscribed. It calls confirm with the resulting subscription counts before s
// receives the first message.
func (r *Registry) Subscribe(s *Subscriber, k Kind, name []byte, confirm func(Counts)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.topics[k][string(name)]
	if t == nil {
		t = &topic{name: string(name)}
		r.topics[k][t.name] = t
		if k == Pattern {
			r.patterns.add(t)
		}
	}
	if _, already := s.indexes[k][t]; !already {
		if !s.counts().Any() {
			r.clients++
		}
		s.join(k, t)
		r.notifyChanged(k, t)
	}
	confirm(s.counts())
}

// Unsubscribe ends a subscription, if it exists. It calls confirm with the remaining subscription counts, after which s receives no
// more messages for the topic.
func (r *Registry) Unsubscribe(s *Subscriber, k Kind, name []byte, confirm func(Counts)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := r.topics[k][string(name)]; t != nil {
		if _, there := s.indexes[k][t]; there {
			r.remove(s, k, t)
		}
	}
	confirm(s.counts())
}

func (r *Registry) notifyChanged(k Kind, t *topic) {
	if r.changed != nil {
		r.changed(k, t.name)
	}
}

// remove removes s from t, and deletes t if s was its last subscriber.
func (r *Registry) remove(s *Subscriber, k Kind, t *topic) {
	s.leave(k, t)
	r.notifyChanged(k, t)
	if !s.counts().Any() {
		r.clients--
	}
	if len(t.subs) > 0 {
		return
	}
	delete(r.topics[k], t.name)
	if k == Pattern {
		r.patterns.remove(t)
	}
}

// Drop ends all subscriptions of s.
func (r *Registry) Drop(s *Subscriber) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for k := range s.indexes {
		for t := range s.indexes[k] {
			r.remove(s, Kind(k), t)
		}
	}
}

// Subscriptions returns the names that s has subscribed to, in byte order.
func (r *Registry) Subscriptions(s *Subscriber, k Kind) []string {
	r.mu.RLock()
	names := make([]string, 0, len(s.indexes[k]))
	for t := range s.indexes[k] {
		names = append(names, t.name)
	}
	r.mu.RUnlock()
	slices.Sort(names)
	return names
}

// Each calls fn for every subscription. fn must not call the registry.
func (r *Registry) Each(fn func(to Receiver, k Kind, name string)) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for k, topics := range r.topics {
		for name, t := range topics {
			for _, s := range t.subs {
				fn(s.receiver, Kind(k), name)
			}
		}
	}
}

// Publish delivers a message to the subscribers of a channel and its matching patterns, or to the subscribers of a shard channel. It
// returns the number of deliveries; a client subscribed to both the channel and a pattern counts twice. cause becomes Message.Cause.
// The caller may reuse the slices after Publish returns.
func (r *Registry) Publish(k Kind, channel, payload []byte, cause any) int {
	r.mu.Lock() // invariant 3
	defer r.mu.Unlock()
	n := 0
	if t := r.topics[k][string(channel)]; t != nil {
		n += t.deliver(&Message{Kind: k, Channel: channel, Payload: payload, Cause: cause})
	}
	if k != Channel {
		return n
	}
	for _, t := range r.patterns.list {
		if t != nil && glob.Match(t.name, channel) {
			n += t.deliver(&Message{Kind: Pattern, Pattern: t.name, Channel: channel, Payload: payload, Cause: cause})
		}
	}
	return n
}

func (t *topic) deliver(m *Message) (delivered int) {
	for _, s := range t.subs {
		if s.receiver.Receive(m) {
			delivered++
		}
	}
	return delivered
}
