package assembly

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/server/servertest"
)

// twin is a simple model of one stream and its group: their state after some of a worker's
// commands.
type twin struct {
	exists, expires bool
	added           []*added // entries since the key was created, in order
	deleted         map[*added]bool
	next            int // index in added of the next entry for the group
	pending         map[*added]owned
}

// added is an entry. Its ID is unknown until the reply to its XADD has come.
type added struct{ id, value string }

type owned struct {
	by    string
	count int64
}

func newTwin() *twin { return &twin{deleted: map[*added]bool{}, pending: map[*added]owned{}} }

func (tw *twin) clone() *twin {
	c := *tw
	c.added, c.deleted, c.pending = slices.Clone(tw.added), maps.Clone(tw.deleted), maps.Clone(tw.pending)
	return &c
}

func (tw *twin) create() { tw.exists = true }

func (tw *twin) add(e *added) {
	tw.exists = true
	tw.added = append(tw.added, e)
}

func (tw *twin) read(consumer string, count int) {
	for ; tw.next < len(tw.added) && count > 0; tw.next++ {
		if e := tw.added[tw.next]; !tw.deleted[e] {
			tw.pending[e] = owned{consumer, 1}
			count--
		}
	}
}

func (tw *twin) ack(e *added) { delete(tw.pending, e) }

func (tw *twin) claim(e *added, consumer string) {
	switch p, ok := tw.pending[e]; {
	case !ok:
	case tw.deleted[e]:
		delete(tw.pending, e)
	default:
		tw.pending[e] = owned{consumer, p.count + 1}
	}
}

func (tw *twin) remove(e *added) {
	if slices.Contains(tw.added, e) {
		tw.deleted[e] = true
	}
}

func (tw *twin) drop() { *tw = *newTwin() }

// entry is an entry in a reply of the server.
type entry struct{ id, value string }

// seen is the state of a stream and its group on a server.
type seen struct {
	exists, expires bool
	entries         []entry
	addedEver       int64
	last, delivered string // IDs
	pending         map[string]owned
}

// look reads from a server all that a twin models.
func look(t testing.TB, c *servertest.Client, key string) seen {
	t.Helper()
	if err := c.SendLines("EXISTS "+key, "XRANGE "+key+" - +", "XINFO STREAM "+key, "XINFO GROUPS "+key,
		"XPENDING "+key+" g - + 100000", "TTL "+key); err != nil {
		t.Fatal(err)
	}
	replies := make([]any, 6)
	for i := range replies {
		var err error
		if replies[i], err = c.Next(); err != nil {
			t.Fatalf("look at %s: %v", key, err)
		}
	}
	s := seen{exists: replies[0] == int64(1), pending: map[string]owned{}}
	if !s.exists {
		return s
	}
	s.expires = replies[5].(int64) > 0
	for _, r := range replies[1].([]any) {
		e := r.([]any)
		s.entries = append(s.entries, entry{e[0].(string), e[1].([]any)[1].(string)})
	}
	info := pairs(replies[2])
	s.addedEver, s.last = info["entries-added"].(int64), info["last-generated-id"].(string)
	for _, g := range replies[3].([]any) {
		s.delivered = pairs(g)["last-delivered-id"].(string)
	}
	if list, ok := replies[4].([]any); ok {
		for _, r := range list {
			p := r.([]any)
			s.pending[p[0].(string)] = owned{p[1].(string), p[3].(int64)}
		}
	}
	return s
}

func pairs(v any) map[string]any {
	m := map[string]any{}
	for p := range slices.Chunk(v.([]any), 2) {
		m[p[0].(string)] = p[1]
	}
	return m
}

// differs says where the server differs from the twin; "" if it does not. An entry whose XADD had
// no reply is found by its position, and its ID is noted in ids.
func (tw *twin) differs(s seen, ids map[*added]string) string {
	if tw.exists != s.exists {
		return fmt.Sprintf("exists: %v, want %v", s.exists, tw.exists)
	}
	if !tw.exists {
		return ""
	}
	if tw.expires != s.expires {
		return fmt.Sprintf("expires: %v, want %v", s.expires, tw.expires)
	}
	if int64(len(tw.added)) != s.addedEver {
		return fmt.Sprintf("%d entries were added, want %d", s.addedEver, len(tw.added))
	}
	if why := tw.entriesDiffer(s, ids); why != "" {
		return why
	}
	if n := len(tw.added); n > 0 && s.last != ids[tw.added[n-1]] {
		return fmt.Sprintf("last ID %s, want %s", s.last, ids[tw.added[n-1]])
	}
	want := "0-0"
	if tw.next > 0 {
		want = ids[tw.added[tw.next-1]]
	}
	if s.delivered != "" && s.delivered != want && !tw.deletedBetween(s.delivered, want, ids) {
		return fmt.Sprintf("last delivered %s, want %s", s.delivered, want)
	}
	pending := map[string]owned{}
	for e, p := range tw.pending {
		pending[ids[e]] = p
	}
	if !maps.Equal(pending, s.pending) {
		return fmt.Sprintf("pending %v, want %v", s.pending, pending)
	}
	return ""
}

func (tw *twin) entriesDiffer(s seen, ids map[*added]string) string {
	at := 0
	for _, e := range tw.added {
		ids[e] = e.id
		if tw.deleted[e] {
			continue
		}
		if at == len(s.entries) {
			return fmt.Sprintf("entry %s %s is missing", e.id, e.value)
		}
		got := s.entries[at]
		at++
		if e.id == "" {
			ids[e] = got.id
		}
		if got != (entry{ids[e], e.value}) {
			return fmt.Sprintf("entry %v, want %s %s", got, e.id, e.value)
		}
	}
	if at < len(s.entries) {
		return fmt.Sprintf("entry %v is too many", s.entries[at])
	}
	return ""
}

// deletedBetween reports whether the group's last-delivered ID may differ from the expected one, as
// the entries between the two were deleted before the group reached them. The group passes such
// entries without a delivery.
func (tw *twin) deletedBetween(got, want string, ids map[*added]string) bool {
	for i := tw.next - 1; i >= 0; i-- {
		e := tw.added[i]
		if ids[e] == got {
			return true
		}
		if !tw.deleted[e] {
			return false
		}
	}
	return strings.HasPrefix(got, "0-0") && want != ""
}
