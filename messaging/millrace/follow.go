package millrace

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/messaging"
)

// This file keeps a member's knowledge of its group's settings up to date.

const (
	followInterval = 2 * time.Second
	// topicsPerInterval bounds the reads of a member with many topics.
	topicsPerInterval = 16
)

// topicRules are the settings of the group in one topic, as far as a member must adapt to them.
type topicRules struct {
	lease   time.Duration
	batch   int
	orderBy string
	serial  bool // EXCLUSIVE without ORDERBY
	rated   bool
	expires bool
}

// groupRules is immutable.
type groupRules struct {
	messaging.GroupSettings // for all topics together
	longestLease            time.Duration
	topics                  map[string]topicRules
}

// knownRules holds the latest groupRules.
type knownRules struct {
	mu sync.Mutex // serializes the writers
	atomic.Pointer[groupRules]
}

// Settings implements messaging.GroupSource.
func (m *member) Settings() messaging.GroupSettings { return m.rules.Load().GroupSettings }

func (m *member) rulesOf(topic string) topicRules { return m.rules.Load().topics[topic] }

// noteSettings records the group's settings in a topic.
func (m *member) noteSettings(topic string, settings []string) {
	r := topicRules{
		lease:   cmp.Or(time.Duration(queueopts.Number(settings, "ACKWAIT", 0))*time.Millisecond, m.s.Lease, defaultLease),
		batch:   int(queueopts.Number(settings, "BATCH", 0)),
		orderBy: queueopts.First(settings, "ORDERBY"),
		serial:  hasAny(settings, "EXCLUSIVE") && !hasAny(settings, "ORDERBY"),
		rated:   hasAny(settings, "RATE", "KEYRATE"),
		expires: hasAny(settings, "EXPIRE"),
	}
	m.rules.mu.Lock()
	defer m.rules.mu.Unlock()
	if m.rulesOf(topic) == r {
		return
	}
	all := groupRules{topics: maps.Clone(m.rules.Load().topics)}
	all.topics[topic] = r
	all.Lease = r.lease
	for _, r := range all.topics {
		all.Lease, all.longestLease = min(all.Lease, r.lease), max(all.longestLease, r.lease)
		all.Batch, all.Rated = max(all.Batch, r.batch), all.Rated || r.rated
	}
	m.rules.Store(&all)
}

// follow reads the group's settings until ctx is done. Errors are ignored: Receive reports an outage.
func (m *member) follow(ctx context.Context) {
	// A member that started at the same time may have replaced DEADLETTER with its own lower number.
	// Later changes are the operator's.
	raised := m.role.setsLimit
	for {
		var failed error
		for topics := range slices.Chunk(m.s.Topics, topicsPerInterval) {
			if !syncx.Sleep(ctx, followInterval) {
				return
			}
			for _, topic := range topics {
				_, group, err := m.readGroup(ctx, topic)
				if errors.Is(err, redis.ErrClosed) {
					return
				}
				if err == nil && len(group.Settings) > 0 { // a recreated group is yet to get them
					m.noteSettings(topic, group.Settings)
				}
				if err == nil && !raised {
					c := &change{former: group.Settings}
					c.raiseLimit(m.deliveryLimit())
					err = m.alterGroup(ctx, topic, c)
				}
				failed = errors.Join(failed, err)
			}
		}
		raised = raised || failed == nil
	}
}

// annotate sets the fields of a delivery that depend on the group's settings.
func (m *member) annotate(d *messaging.Delivery, e *entry) {
	d.Foreign = m.foreignReason(d, e)
	if m.servesTenants() { // a topic's KEY is then the tenant, whose jobs have no order
		d.Key, _ = e.first(fieldKey)
	}

	r := m.rulesOf(d.Topic)
	value, ordered := e.first(r.orderBy)
	if ordered && r.batch > 1 {
		d.Batch = "=" + value // the value may be empty
	}
	keepsOrder := d.Key == "" || d.Batch != "" || (ordered && value == d.Key)
	d.Postponable = keepsOrder && m.postponable(d, r)
}
