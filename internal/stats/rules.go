package stats

import (
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// Rules describes the state of a group's delivery rules.
type Rules struct {
	Skipped     uint64       `json:"skipped,omitempty"`
	Expired     uint64       `json:"expired,omitempty"`
	Paused      bool         `json:"paused,omitempty"`
	PausedUntil int64        `json:"paused_until,omitempty"` // in Unix ms; 0 unless the pause ends by itself
	BlockedBy   string       `json:"blocked_by,omitempty"`   // why the group delivers nothing now; see groups.Obstacle
	Owner       display.Text `json:"owner,omitempty"`        // with EXCLUSIVE
	Epoch       uint64       `json:"epoch,omitempty"`

	// These fields are set only if a single stream was requested.
	Backlogs      []Backlog      `json:"backlogs,omitempty"`       // the longest sub-queues
	MissingFields []display.Text `json:"missing_fields,omitempty"` // fields that a rule names, but that no recent entry has
}

// Obstacle explains why the group delivers nothing now, or returns "".
func (r *Rules) Obstacle(now time.Time) string {
	switch r.BlockedBy {
	case "paused":
		if r.PausedUntil != 0 {
			return "Delivery is paused for another " + display.Age(max(time.UnixMilli(r.PausedUntil).Sub(now), time.Second)) + "."
		}
		return "Delivery is paused until the group is resumed."
	case "rate":
		return "The group has reached its RATE limit."
	case "maxinflight":
		return "The group has reached MAXINFLIGHT, and delivers again when an entry is acknowledged."
	case "keys":
		return "Every value with a backlog is at its limit (ORDERBY, KEYLIMIT or KEYRATE)."
	case "inflight":
		return "EXCLUSIVE holds back the next entry until those in flight are finished."
	case "backoff":
		return "The next entry awaits a retry, and EXCLUSIVE holds back all later entries."
	}
	return ""
}

// Backlog is the sub-queue of one value.
type Backlog struct {
	Value    display.Text `json:"value"` // empty for the entries that have none
	Entries  int          `json:"entries"`
	InFlight int          `json:"in_flight"`
	Blocker  Blocker      `json:"blocker,omitzero"`
}

// Blocker is a pending entry for which others with the same ORDERBY value wait. The zero value means
// that there is none.
type Blocker struct {
	ID       string       `json:"id"`
	Consumer display.Text `json:"consumer"`
	Delayed  bool         `json:"delayed"` // it awaits a retry, and has no consumer
}

// State describes where the job is.
func (b Blocker) State() string {
	if b.Delayed {
		return "awaiting a retry"
	}
	return "in flight at " + b.Consumer.Short()
}
