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

// keyPrefix begins each DedupKey that a route makes. No Origin that a provider makes begins with it.
const keyPrefix = "bridge."

// dedupKeys returns a function that gives the DedupKey of sent, which the route has made of m, for each topic of the target. An ID alone
// does not identify a message there: other programs reuse IDs, several sources have the same offsets, and two routes make different
// messages of one.
//
// The key is "bridge.<first>.<content>". first identifies the message in the system where a route first read it. Later routes keep
// that part, so a message that goes round in a circle is recognized. content is a hash of what is sent.
func (r *Route) dedupKeys(m, sent *messaging.Message) func(topic string) string {
	content := contentHash(sent)
	key, bridged := strings.CutPrefix(m.Origin, keyPrefix)
	first, _, _ := strings.Cut(key, ".")
	if !bridged {
		received := content
		if r.key != nil || r.value != nil {
			received = contentHash(m)
		}
		first = sourceHash(r.From, m.Topic, m.Origin, received)
	}
	return func(topic string) string {
		if bridged && first == sourceHash(r.To, topic, "", content) {
			return "" // it returns unchanged to where its producer published it without a key
		}
		return keyPrefix + first + "." + content
	}
}

// sourceHash identifies a message among those with its ID in all systems.
func sourceHash(c *Connection, topic, origin, content string) string {
	h := sha256.New()
	write(h, c.Location, topic, origin, content)
	return digest(h)
}

// contentHash covers the key, the value and the headers of a message. It leaves out the time, which differs between repeated publishes.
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

// write hashes each part after its length.
func write[T string | []byte](h hash.Hash, parts ...T) {
	for _, part := range parts {
		_, _ = h.Write(binary.AppendUvarint(nil, uint64(len(part)))) // never fails
		_, _ = h.Write([]byte(part))
	}
}

// digest returns 96 bits of a hash. They only have to tell apart the messages that have one ID.
func digest(h hash.Hash) string { return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:12]) }
