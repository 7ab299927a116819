package messaging

import (
	"errors"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/internal/state/filter"
)

// Rules select which messages a group receives, when, and which member. All members of a group must use the same Rules. A field is the
// name of a header, or KeyField. A zero rule keeps the group's setting.
//
// Millrace applies the rules in the server. With other systems the Consumer applies Filter itself, and Run returns an error that wraps
// errors.ErrUnsupported if any other rule is set.
//
// The server applies the rules when it delivers a message. They do not reorder the messages that a
// consumer has already fetched (up to Consumer.Prefetch), and do not limit the retries that wait in
// its process. On a sharded topic, FairBy must name the key.
type Rules struct {
	// Filter maps fields to patterns, in the syntax of Router.Handle; a backslash makes the next byte literal. A message is skipped
	// unless each field matches one of its patterns.
	Filter map[string][]string
	// KeepFilter accepts the group's filter if Filter is empty. Otherwise Run fails if the group has one,
	// because the consumer would miss messages.
	KeepFilter bool
	// ReplaceFilter lets Filter or Unset change the filter of a group that has consumers, or has
	// delivered messages. Otherwise Run fails then, because the other members would miss messages.
	// While the group's filter differs from Filter, the consumer returns the messages that do not
	// match Filter, without using an attempt.
	ReplaceFilter bool
	// OrderBy delivers the messages with the same value in a field one at a time. It replaces the group's
	// order, as do FairBy and PriorityBy. A group without an order is ordered by KeyField.
	OrderBy string
	// FairBy serves the values of a field in turn, and PriorityBy serves the highest number (0 to 255) first. With either, messages with
	// the same Key may be processed concurrently by different members.
	FairBy, PriorityBy string
	KeyLimit           int // maximum messages held per value of FairBy
	// Batch is how many messages with the same Key a member receives at once. It still processes them one at a time.
	Batch     int
	Rate      Rate          // for the group; retries within a member do not count
	KeyRate   Rate          // for each value of FairBy, or else for each Key
	Expire    time.Duration // a message that is not delivered by this age becomes a dead letter
	Exclusive bool          // one member receives all messages, and another takes over if it fails for Lease
	// RatePerShard confirms that Rate applies to each shard of a sharded topic. Without it, Run rejects a Rate for such a topic.
	// PriorityBy and Exclusive also apply to each shard.
	RatePerShard bool
	// Unset turns off settings of the group, by their names in XQ.SET, such as "FILTER" or "RATE". Other
	// systems have no such settings, and ignore it.
	Unset []string
}

// KeyField stands for Message.Key in Rules.
const KeyField = "key"

// Rate allows at most Count deliveries in any period of length Per.
type Rate struct {
	Count int
	Per   time.Duration
}

// NeedServer reports whether a rule other than Filter is set.
func (r *Rules) NeedServer() bool {
	sorts := r.OrderBy+r.FairBy+r.PriorityBy != ""
	return sorts || r.KeyLimit|r.Batch != 0 || r.rated() || r.Expire != 0 || r.Exclusive
}

func (r *Rules) rated() bool { return r.Rate != Rate{} || r.KeyRate != Rate{} }

// RuleSource is a Source that applies Subscription.Rules. Its Broker's Subscribe fails if it cannot apply them all.
type RuleSource interface {
	Source
	AppliesRules()
}

// localFilter returns the filter that the consumer itself must apply to the messages of a source.
func (r *Rules) localFilter(source Source) (*filter.Filter, error) {
	if _, applies := source.(RuleSource); applies {
		return nil, nil
	}
	if r.NeedServer() {
		return nil, fmt.Errorf("%w: this broker supports no Rules except Filter", errors.ErrUnsupported)
	}
	return filter.ByField(r.Filter)
}

// skips reports whether the filter rejects a message.
func (s *session) skips(d *Delivery) bool {
	var fields [][]byte
	for _, t := range s.filter.Terms() {
		if t.Field == KeyField && d.Key != "" {
			fields = append(fields, []byte(KeyField), []byte(d.Key))
		} else if values := d.HeaderValues(t.Field); t.Field != KeyField && len(values) > 0 {
			fields = append(fields, []byte(t.Field), []byte(values[0]))
		}
	}
	return d.Skipped || !s.filter.Matches(fields)
}

// abandonBatch forgets the messages after one that is postponed or becomes a dead letter, because the broker then redelivers them.
func (s *session) abandonBatch(f *flight) {
	if f.lane == nil || !f.lane.id.batch || len(f.lane.flights) <= 1 {
		return
	}
	for _, later := range f.lane.flights[1:] {
		s.drop(later)
	}
	f.lane.flights = f.lane.flights[:1]
}
