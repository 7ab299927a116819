package messaging

import "strings"

// OriginOnly is the prefix of a DedupKey that becomes the Origin of the message, but is ignored for deduplication.
const OriginOnly = "origin-only:"

// Identity returns the key by which a provider deduplicates: the ID, plus the DedupKey if there is one.
func (m *Message) Identity() string {
	if m.DedupKey == "" || strings.HasPrefix(m.DedupKey, OriginOnly) {
		return m.ID
	}
	return m.ID + "\x1f" + m.DedupKey
}

// IsGeneratedID reports whether an ID has the form of those that a Producer generates, or is derived from one by a suffix after a
// dot. Providers assume that such an ID is unique.
func IsGeneratedID(id string) bool {
	id, _, _ = strings.Cut(id, ".")
	return len(id) == 26 && strings.Trim(id, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == ""
}
