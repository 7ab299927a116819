package pubsub

// Kind is the kind of a topic. Each kind is a separate namespace.
type Kind uint8

// The kinds. Messages are published to channels and to shard channels. A pattern subscribes to all
// channels that it matches.
const (
	Channel Kind = iota
	Pattern
	Shard
	kinds
)

// Message is a message for the subscribers of one topic. It is valid only during Receive.
type Message struct {
	Kind Kind // of the topic
	// Pattern is the topic's name when Kind is Pattern.
	Pattern          string
	Channel, Payload []byte
	// Cause lets a receiver recognize messages that its own client caused. It is nil unless a client of this node caused the message.
	Cause any
	// Encoded caches the wire encoding for each protocol. All subscribers of a topic receive the same Message in turn, so only the
	// first has to encode it.
	Encoded [2][]byte
}

// Receiver receives a subscriber's messages. It is called under the registry's lock, from any goroutine. A receiver with several
// topics may be called concurrently.
type Receiver interface {
	// Receive reports whether the receiver accepted the message. It must not block or call the registry.
	Receive(m *Message) bool
}

// Counts holds a subscriber's number of subscriptions of each kind.
type Counts [kinds]int

// Any reports whether there is any subscription.
func (c Counts) Any() bool { return c != Counts{} }

// Total returns the number of subscriptions of all kinds.
func (c Counts) Total() int { return c[Channel] + c[Pattern] + c[Shard] }

// Shown returns the count that Redis reports in a confirmation for kind k. Channels and patterns are counted together, and shard
// channels separately.
func (c Counts) Shown(k Kind) int {
	if k == Shard {
		return c[Shard]
	}
	return c[Channel] + c[Pattern]
}
