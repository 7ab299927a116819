package millrace

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/groupfilter"
	"github.com/millrace-io/millrace/messaging"
)

// This file selects the messages that a member processes, by Subscription.Types and Rules.Filter
// (invariant 4).

const (
	fieldType   = "type"
	fieldTenant = "tenant"

	// The server's limits for TYPES. It treats a job with a longer type as one without a type.
	maxTypes      = 1024
	maxTypeLength = 256
)

// typeSelection is a member's Subscription.Types.
type typeSelection struct {
	known  map[string]bool // empty if the member accepts every type
	option []any           // TYPES with its arguments; nil if the server cannot select them
	probe  optionProbe
}

func (s *typeSelection) set(types []string) {
	s.known = map[string]bool{}
	for _, name := range types {
		s.known[name] = true
	}

	names := slices.DeleteFunc(slices.Sorted(maps.Keys(s.known)), func(name string) bool { return len(name) > maxTypeLength })
	if len(names) > 0 && len(names) <= maxTypes {
		s.option = append([]any{"types", len(names)}, redisconn.Args(names)...)
	}
}

// readNew sends an XREADGROUP for new messages, with TYPES if the server accepts that.
func (m *member) readNew(ctx context.Context, command []any, block time.Duration, topics []string) ([]*messaging.Delivery, error) {
	after := slices.Repeat([]string{">"}, len(topics))
	if m.types.option != nil && m.types.probe.isDue() {
		out, err := m.reader.read(ctx, slices.Concat(command, m.types.option), block, topics, after)
		if !lacksOption(err) && !errcode.Is(err, "ERR TYPES needs a work queue*") {
			return out, err
		}
		m.types.probe.noteRejection()
	}

	if len(m.types.known) > 0 {
		// The longest-blocked reader gets a job. With a fixed timeout, that can always be a worker that
		// must return the job. The packages for Node.js and Python use the same range.
		block = min(block, 250*time.Millisecond+rand.N(250*time.Millisecond))
	}
	return m.reader.read(ctx, command, block, topics, after)
}

var errOtherFilter = errors.New("the message does not match this consumer's filter, and the group's filter was replaced")

// foreignReason returns the value of Delivery.Foreign. The error for the filter is preliminary; see
// acceptLeftovers.
func (m *member) foreignReason(d *messaging.Delivery, e *entry) error {
	name := d.Headers[fieldType]
	switch {
	case len(m.types.known) > 0 && name != "" && !m.types.known[name]:
		return fmt.Errorf("this worker has no handler for the job type %q", name)
	case m.has.millrace && e.fields != nil && !e.passes(m.filter):
		return errOtherFilter
	}
	return nil
}

// acceptLeftovers accepts the messages that do not match the member's filter, if the group has that
// filter. They were then pending before it was set, and no other member would take them. The
// settings that follow has read could be too old for this decision.
func (m *member) acceptLeftovers(ctx context.Context, ds []*messaging.Delivery) {
	accepts := map[string]bool{} // by topic
	for _, d := range ds {
		if !errors.Is(d.Foreign, errOtherFilter) {
			continue
		}

		if _, checked := accepts[d.Topic]; !checked {
			_, group, err := m.readGroup(ctx, d.Topic)
			accepts[d.Topic] = groupfilter.Equal(group, m.filter) || errcode.Is(err, errcode.NoPerm)
		}
		if accepts[d.Topic] {
			d.Foreign = nil
		}
	}
}
