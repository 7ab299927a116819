package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// Below feature.UpgradedRules, ORDERBY and EXCLUSIVE deliver as in the release of the log's feature level.
// Package groups has the rest of that behavior, in legacy.go.

// awaitsUpgrade reports whether a group still delivers as below the log's feature level.
func awaitsUpgrade(c *Call, g *groups.Group) bool {
	if c.Level >= feature.UpgradedRules {
		return groups.NeedsUpgrade(g)
	}
	return c.Level >= feature.Rules && g.Policy().Ordered && g.Rules() == nil
}

// enableRules returns a group's rules, with the behavior of the log's feature level. The caller must
// call rulesChanged.
func enableRules(c *Call, g *groups.Group) *groups.Rules {
	rules := g.EnableRules()
	if c.Level >= feature.UpgradedRules {
		rules.Upgrade()
	}
	return rules
}

// upgradesGroups reports whether maintenance must upgrade groups, which may have no readers.
func (m *Machine) upgradesGroups() bool {
	return (m.level >= feature.UpgradedRules && m.state.HasOutdated()) || (m.level >= feature.OrderedByKey && m.state.HasUnordered())
}

// upgradeGroups upgrades the groups of a stream, and reports whether any needed it. Their next steps
// convert the pending entries.
func upgradeGroups(c *Call, key []byte, s *keyspace.StreamValue) (upgraded bool) {
	if c.Level >= feature.OrderedByKey && s.Unordered() {
		orderQueues(c, key, s, nil)
		upgraded = true
	}
	s.EachGroup(func(name string, g *groups.Group) bool {
		if c.Level >= feature.UpgradedRules && groups.NeedsUpgrade(g) {
			enableRules(c, s.GroupForWrite([]byte(name)))
			upgraded = true
		}
		return true
	})
	if upgraded {
		rulesChanged(c, key, s)
	}
	return upgraded
}

// deliverInOrder delivers up to limit new entries to a consumer of a group with ORDERBY, below feature.Rules. It holds back those
// whose ORDERBY value is already pending.
func deliverInOrder(c *Call, r *readReply, o *readOptions, p *groupPosition, limit int64, consumer groups.ConsumerID, skipped *int) (n int64) {
	from, more := p.g.LastID().Next()
	cur := p.s.Range(from, streams.MaxID)
	for more && n != limit && *skipped < maxSkipped && p.g.Waiting() < groups.MaxWaiting && cur.Next() {
		id := cur.ID()
		_, pending := p.g.Get(id)
		value := orderValue(c, p.g, &cur)
		if pending || p.g.Taken(value) {
			if !pending {
				p.g.Enter(id, value)
			}
			*skipped++
			p.g.Advance(p.s.Stream, id, id, 1)
			continue
		}
		if !o.noAck {
			p.g.Enter(id, value)
		}
		if deliverNew(c, r, o, p, &cur, 1, consumer) == 0 {
			p.g.Ack(id) // the reply is full, so remove the undelivered entry from the pending entries again
			return n
		}
		n++
	}
	return n
}
