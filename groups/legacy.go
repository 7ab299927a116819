package groups

import (
	"encoding/binary"
	"slices"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/streams"
)

// Until its Rules are upgraded, a group behaves as below feature level 5, so that older logs replay
// with their original effect. A read with ORDERBY then makes the entries pending that it passes
// over, entries that were pending before ORDERBY was set have no value, and with EXCLUSIVE each
// entry of a read fails by itself.

// MaxWaiting limits the entries that reads make pending without delivering them, before Upgrade.
const MaxWaiting = 100_000

// NeedsUpgrade reports whether Rules.Upgrade would change how the group delivers.
func NeedsUpgrade(g *Group) bool {
	return (g.Policy().Ordered || g.Policy().Exclusive) && !g.rules.isUpgraded()
}

func (r *Rules) isUpgraded() bool { return r != nil && r.upgraded }

// Upgrade switches to the behavior of feature level 5. Later steps convert the pending entries.
func (r *Rules) Upgrade() {
	if !r.upgraded && r.g.Policy().Ordered && r.g.Len() > 0 {
		r.reindex.restart()
		r.RequeueUndelivered()
	}
	r.upgraded = true
}

// PassedOver reports whether a pending entry was never delivered, and is not pending any more once
// the group has been upgraded and converted.
func PassedOver(g *Group, p Pending) bool {
	converts := g.rules != nil && g.rules.requeue.awaits(p.ID)
	return (converts || g.Policy().Ordered && NeedsUpgrade(g)) && g.undelivered(p)
}

// ConvertedLastID returns the last-delivered ID that a group has once it is upgraded and converted.
func ConvertedLastID(g *Group) streams.ID {
	last := g.LastID()
	if !NeedsUpgrade(g) && (g.rules == nil || !g.rules.requeue.running) {
		return last
	}
	g.AscendOwner(NoOwner, streams.ID{Seq: 1}, func(p Pending) bool {
		if !last.Less(p.ID) && PassedOver(g, p) {
			last = below(p.ID)
		}
		return p.ID.Less(last)
	})
	return last
}

// reportWaiting makes the entries pending that an ORDERBY read has passed over, as in a group without Rules.
func (st *Step) reportWaiting() {
	if st.r.upgraded || !st.g.Policy().Ordered || !st.drained && len(st.removed) == 0 {
		return
	}
	passed := streams.MaxID
	if !st.drained {
		passed = slices.MaxFunc(st.removed, streams.ID.Compare)
	}
	for !st.Exhausted() {
		c, ok := st.nextWaiting()
		if !ok || passed.Less(c.ID) {
			return
		}
		st.enter(c)
	}
}

func (st *Step) nextWaiting() (candidate, bool) {
	c, ok := st.r.ahead.oldest()
	return c, ok && !st.r.upgraded && st.g.Waiting() < MaxWaiting && st.g.Taken(c.value)
}

// appendValue appends the ID of an entry and the hash of its ORDERBY value.
func appendValue(b []byte, r, before *row) []byte {
	b = binary.AppendUvarint(b, r[0]-before[0])
	b = binary.AppendUvarint(b, r[1])
	return binary.LittleEndian.AppendUint64(b, r[2])
}

// addValues restores a block of ORDERBY values. The pending entries must already be restored.
func (s *subqueues) addValues(d *decode.Reader) error {
	ms := uint64(0)
	for len(d.Rest) > 0 {
		ms += d.Uvarint()
		id := streams.ID{Ms: ms, Seq: d.Uvarint()}
		b := d.Take(8)
		if d.Failed {
			return corrupt("values block ends within a value")
		}
		value := binary.LittleEndian.Uint64(b)
		p, pending := s.g.Get(id)
		last, any := s.values.max()
		if !pending || value == 0 || value > maxValue || any && !last.id(0).Less(id) {
			return corrupt("value %d of entry %s", value, id)
		}
		s.inserted(p, class{value: value}, noDelivery)
	}
	return nil
}
