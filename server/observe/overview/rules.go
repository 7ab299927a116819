package overview

import (
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// Rules is the state of a group's delivery rules; see stats.Rules.
type Rules struct {
	Skipped       uint64         `json:"skipped,omitempty"`
	Expired       uint64         `json:"expired,omitempty"`
	Paused        bool           `json:"paused,omitempty"`
	PausedUntil   int64          `json:"paused_until,omitempty"`
	BlockedBy     string         `json:"blocked_by,omitempty"`
	Owner         display.Text   `json:"owner,omitempty"`
	Epoch         uint64         `json:"epoch,omitempty"`
	Backlogs      []Backlog      `json:"backlogs,omitempty"`
	MissingFields []display.Text `json:"missing_fields,omitempty"`
}

// Backlog is the sub-queue of one value.
type Backlog struct {
	Value    display.Text `json:"value"`
	Entries  int          `json:"entries"`
	InFlight int          `json:"in_flight"`
	Blocker  Blocker      `json:"blocker,omitzero"`
}

// Blocker is a job for which others with the same ORDERBY value wait; see stats.Blocker.
type Blocker struct {
	ID       string       `json:"id"`
	Consumer display.Text `json:"consumer"`
	Delayed  bool         `json:"delayed"`
}

func blockerOf(b stats.Blocker) Blocker { return Blocker{b.ID, display.Text(b.Consumer), b.Delayed} }

// State describes where the job is.
func (b Blocker) State() string {
	if b.Delayed {
		return "awaiting a retry"
	}
	return "in flight at " + b.Consumer.Short()
}

// sentence names the job in a sentence with a leading space, or returns "".
func (b Blocker) sentence() string {
	if b.ID == "" {
		return ""
	}
	return " The oldest job that blocks an ORDERBY value is " + b.ID + ", " + b.State() + "."
}

func rulesOf(f *stats.Rules) Rules {
	r := Rules{Skipped: f.Skipped, Expired: f.Expired, Paused: f.Paused, PausedUntil: f.PausedUntil, BlockedBy: f.BlockedBy, Owner: display.Text(f.Owner), Epoch: f.Epoch}
	for _, b := range f.Backlogs {
		r.Backlogs = append(r.Backlogs, Backlog{display.Text(b.Value), b.Entries, b.InFlight, blockerOf(b.Blocker)})
	}
	for _, name := range f.MissingFields {
		r.MissingFields = append(r.MissingFields, display.Text(name))
	}
	return r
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
