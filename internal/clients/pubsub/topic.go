package pubsub

// topic is a channel, pattern or shard channel with its subscribers.
type topic struct {
	name string
	subs []*Subscriber // never empty; unordered
	// index is a pattern's position in patternList.
	index int
}

// Subscriber is a client that can have subscriptions. The registry's lock protects it.
type Subscriber struct {
	receiver Receiver
	// indexes holds the subscriber's position in each of its topics. The maps are created lazily, because most subscribers use only
	// one kind.
	indexes [kinds]map[*topic]int
}

// NewSubscriber returns a subscriber without subscriptions.
func NewSubscriber(r Receiver) *Subscriber { return &Subscriber{receiver: r} }

func (s *Subscriber) counts() (c Counts) {
	for k := range c {
		c[k] = len(s.indexes[k])
	}
	return c
}

// join adds s to t.
func (s *Subscriber) join(k Kind, t *topic) {
	if s.indexes[k] == nil {
		s.indexes[k] = make(map[*topic]int)
	}
	s.indexes[k][t] = len(t.subs)
	t.subs = append(t.subs, s)
}

// leave removes s from t by moving t's last subscriber into its position.
func (s *Subscriber) leave(k Kind, t *topic) {
	i, last := s.indexes[k][t], len(t.subs)-1
	moved := t.subs[last]
	t.subs[i], t.subs[last] = moved, nil
	t.subs = t.subs[:last]
	moved.indexes[k][t] = i
	delete(s.indexes[k], t)
	if len(s.indexes[k]) == 0 {
		s.indexes[k] = nil // frees the memory, because a Go map never shrinks
	}
	if last >= minShrink && last <= cap(t.subs)/4 {
		t.subs = append(make([]*Subscriber, 0, 2*last), t.subs...)
	}
}

// minShrink is the length below which a list is not shrunk.
const minShrink = 64

// patternList holds all patterns in order of first subscription. A removed pattern leaves a hole, and the list is compacted when it
// has more holes than patterns.
type patternList struct {
	list  []*topic
	holes int
}

func (l *patternList) add(t *topic) {
	t.index = len(l.list)
	l.list = append(l.list, t)
}

func (l *patternList) remove(t *topic) {
	l.list[t.index] = nil
	l.holes++
	if l.holes <= len(l.list)/2 {
		return
	}
	kept := make([]*topic, 0, len(l.list)-l.holes)
	for _, t := range l.list {
		if t != nil {
			t.index = len(kept)
			kept = append(kept, t)
		}
	}
	l.list, l.holes = kept, 0
}
