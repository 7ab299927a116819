package millrace

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
)

// markers are the keys in which Once records a message. All facts are in their names, because a user
// needs only EXISTS and SET. Each name begins with {tag}.done., and testdata/once-2.golden has an example.
type markers struct {
	seen     string // a worker has applied the topic and ID; version 0.8.0 has only this marker
	detailed string // that worker has written the markers below
	group    string // the group has applied the ID
	content  string // with this content
	// partial never expires, and means that only some commands have succeeded. The first is for the ID.
	// The others are for its prefixes, because RedriveFrom extends the ID.
	partial []string
}

func markersOf(key, group string, m *messaging.Message) *markers {
	prefix := "{" + tag(key) + "}.done."
	scope := "group " + group
	if group == "" {
		scope = "key " + key
	}
	content := digest(append(contentOf(m), key)...)
	k := &markers{
		seen:     prefix + m.Topic + "." + m.ID,
		detailed: prefix + "d" + digest(m.Topic+"."+m.ID),
		group:    prefix + "g" + digest(m.Topic, m.ID, scope),
		content:  prefix + "c" + digest(m.Topic, m.ID, scope, content),
	}
	for end := len(m.ID); end > 0; end = strings.LastIndexByte(m.ID[:end], '.') {
		k.partial = append(k.partial, prefix+"p"+digest(m.Topic, m.ID[:end], scope, content))
	}
	return k
}

// contentOf omits the headers that differ if a message is published again, or is redriven.
func contentOf(m *messaging.Message) []string {
	parts := []string{m.Key, string(m.Value)}
	for _, name := range slices.Sorted(maps.Keys(m.Headers)) {
		varies := slices.Contains([]string{"traceparent", "tracestate", "ce-time", "redrive-to"}, name)
		if varies || strings.HasPrefix(name, "dead-") {
			continue
		}
		for _, value := range m.HeaderValues(name) {
			parts = append(parts, name, value)
		}
	}
	return parts
}

func digest(parts ...string) string {
	h := sha256.New()
	for _, part := range parts {
		_, _ = h.Write([]byte(strconv.Itoa(len(part)) + ":" + part)) // never fails
	}
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:15])
}

// written returns the markers of an applied message. In this order, seen never outlives detailed.
func (k *markers) written() []string { return []string{k.seen, k.detailed, k.group, k.content} }

// read returns which markers exist, in one round trip.
func (k *markers) read(ctx context.Context, client redis.Cmdable) (map[string]bool, error) {
	p := client.Pipeline()
	replies := map[string]*redis.IntCmd{}
	for _, marker := range append(k.written(), k.partial...) {
		replies[marker] = p.Exists(ctx, marker)
	}
	_, err := p.Exec(ctx)
	exists := map[string]bool{}
	for marker, reply := range replies {
		exists[marker] = reply.Val() > 0
	}
	return exists, err
}

// isDone reports whether the message was applied. It returns an error if it must not be.
func (k *markers) isDone(exists map[string]bool) (bool, error) {
	for _, marker := range k.partial {
		if exists[marker] {
			return false, messaging.Permanent(partialError(marker))
		}
	}
	switch {
	case exists[k.content], exists[k.seen] && !exists[k.detailed]:
		return true, nil
	case exists[k.group]:
		return false, messaging.Permanent(errOtherContent)
	}
	return false, nil
}

var errOtherContent = errors.New("a message with this ID was applied with other content or another key; " +
	"call Once at most once per message and hash tag, and append Origin to an ID that is not unique")
