package routes

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"hash"
	"maps"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/messaging"
)

// keyPrefix is the prefix of every DedupKey that a route generates. A received message whose Origin has this prefix was therefore
// published by a route: no messaging provider generates such an Origin.
const keyPrefix = "bridge."

// positionMark begins an Origin from Position, and so marks the entry ID within a key.
const positionMark = "~entry:"

// Position returns the Origin for a stream entry that has none, because its ID has the form of a generated one. Another program may
// have written that ID, and may repeat it.
func Position(entryID string) string { return positionMark + entryID }

// dedupKeys returns a function that computes the deduplication key of sent for a target topic. sent is the route's output for the
// received message m. The message ID alone is not unique in the target: other programs reuse IDs, several sources have the same
// offsets, and two routes can derive different messages from one.
//
// The key is "bridge.<first>.<content>". first identifies the message in the system where a route first read it. Later routes keep
// that part, so a message that travels in a cycle is recognized. content is a hash of the message that is sent.
func (r *Route) dedupKeys(m, sent *messaging.Message) func(topic string) string {
	content := contentHash(sent)
	key, bridged := strings.CutPrefix(strings.TrimPrefix(m.Origin, messaging.OriginOnly), keyPrefix)
	first, _, _ := strings.Cut(key, ".")
	if !bridged {
		received := content
		if r.key != nil || r.value != nil {
			received = contentHash(m)
		}
		if strings.HasPrefix(m.Origin, positionMark) {
			first = sourceHash(r.From, m.Topic, "", received) + m.Origin
		} else {
			first = sourceHash(r.From, m.Topic, m.Origin, received)
		}
	}
	key = keyPrefix + first + "." + content
	return func(topic string) string {
		source, _, positioned := strings.Cut(first, positionMark)
		switch {
		case !bridged || source != sourceHash(r.To, topic, "", content):
			return key
		case positioned: // if the source stores it again, the new position must not make it a new message
			return messaging.OriginOnly + key
		}
		return "" // the message is back, unchanged, at its original topic; its producer set no DedupKey there either
	}
}

// sourceHash hashes the system, topic, origin and content of a message, to distinguish it from other messages with the same ID.
func sourceHash(c *Connection, topic, origin, content string) string {
	h := sha256.New()
	write(h, c.Location, topic, origin, content)
	return digest(h)
}

// contentHash covers the key, the value and the headers of a message. It omits the time, which differs between repeated publishes.
func contentHash(m *messaging.Message) string {
	h := sha256.New()
	write(h, []byte(m.Key), m.Value)
	for _, name := range slices.Sorted(maps.Keys(m.Headers)) {
		for _, value := range m.HeaderValues(name) {
			write(h, name, value)
		}
	}
	return digest(h)
}

// write hashes each part with a length prefix.
func write[T string | []byte](h hash.Hash, parts ...T) {
	for _, part := range parts {
		_, _ = h.Write(binary.AppendUvarint(nil, uint64(len(part)))) // never fails
		_, _ = h.Write([]byte(part))
	}
}

// digest returns 96 bits of a hash, which only have to distinguish messages with the same ID.
func digest(h hash.Hash) string { return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:12]) }
