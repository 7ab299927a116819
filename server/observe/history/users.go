package history

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// maxSeen limits the stored last-seen data, in bytes. It is enough for about 8,000 users. The least recently seen users are dropped.
const maxSeen = 500_000

// SaveUsers stores the users' last-seen times. It writes nothing if they are unchanged.
func (h *History) SaveUsers(seen stats.Seen) error {
	payload := appendSeen(seen)
	h.mu.Lock()
	defer h.mu.Unlock()
	if bytes.Equal(payload, h.seen) {
		return nil
	}
	err := h.users.append(payload)
	if err == nil {
		h.seen = payload
	}
	return err
}

// Users returns the most recently stored last-seen times. known is false if there are none.
func (h *History) Users() (seen stats.Seen, known bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.users.each(0, func(payload []byte, _ bool) {
		if s, ok := readSeen(payload); ok {
			seen, known = s, true
		}
	})
	return seen, known
}

// appendSeen encodes users, most recently seen first. If it drops users, it advances Since to the time of the first one dropped.
func appendSeen(seen stats.Seen) []byte {
	users := slices.Clone(seen.Users)
	slices.SortStableFunc(users, func(a, b stats.Sighting) int { return b.At.Compare(a.At) })
	b := appendTime(nil, seen.Since)
	for _, s := range users {
		end := len(b)
		b = appendTime(b, s.At)
		for _, text := range []display.Text{s.User, s.Addr, s.Name} {
			b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
		}
		if len(b) > maxSeen {
			return append(appendTime(nil, s.At), b[timeBytes:end]...)
		}
	}
	return b
}

const timeBytes = 8

func appendTime(b []byte, t time.Time) []byte {
	return binary.LittleEndian.AppendUint64(b, uint64(t.UnixMilli()))
}

func readSeen(payload []byte) (seen stats.Seen, ok bool) {
	r := reader{b: payload}
	seen.Since = r.time()
	for len(r.b) > 0 {
		seen.Users = append(seen.Users, stats.Sighting{
			At: r.time(), User: display.Text(r.text()), Addr: display.Text(r.text()), Name: display.Text(r.text()),
		})
	}
	return seen, !r.bad
}

func (r *reader) time() time.Time {
	if len(r.b) < timeBytes {
		r.b, r.bad = nil, true
		return time.Time{}
	}
	t := time.UnixMilli(int64(binary.LittleEndian.Uint64(r.b)))
	r.skip(timeBytes)
	return t
}

func (r *reader) text() string {
	n := r.count()
	text := string(r.b[:n])
	r.b = r.b[n:]
	return text
}
