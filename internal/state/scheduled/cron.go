package scheduled

import (
	"encoding/binary"

	"github.com/millrace-io/millrace/internal/state/decode"
)

// Cron is the rule by which an entry repeats. This package stores it, but never evaluates it.
type Cron struct {
	Rule, Zone string
	// Since is 0 if Entry.At is an occurrence. Otherwise the entry is unresolved: it awaits the first
	// occurrence after Since, in Unix ms, and Entry.At is when the leader will compute that.
	Since int64
}

// cronOverhead is the memory used by a Cron in addition to its strings.
const cronOverhead = 48

// SameRule reports whether both are non-nil, and have the same rule and zone.
func (c *Cron) SameRule(other *Cron) bool {
	return c != nil && other != nil && c.Rule == other.Rule && c.Zone == other.Zone
}

// Resolved returns a copy of a cron entry that is due at the given occurrence.
func (e *Entry) Resolved(at int64) *Entry { return e.Unresolved(0, at) }

// Unresolved returns a copy of a cron entry with the given Cron.Since and At.
func (e *Entry) Unresolved(since, at int64) *Entry {
	next := *e
	next.At = at
	if since != e.Cron.Since {
		next.Cron = &Cron{Rule: e.Cron.Rule, Zone: e.Cron.Zone, Since: since}
	}
	return &next
}

// AppendTo appends the encoding that ReadCron reads.
func (c *Cron) AppendTo(b []byte) []byte {
	return binary.AppendVarint(appendText(appendText(b, []byte(c.Rule)), []byte(c.Zone)), c.Since)
}

// ReadCron is the inverse of Cron.AppendTo.
func ReadCron(d *decode.Reader) Cron {
	return Cron{Rule: string(d.Bytes()), Zone: string(d.Bytes()), Since: d.Varint()}
}
