package groups

import (
	"bytes"
	"hash/fnv"
	"math"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/filter"
)

// maxPriority is the highest priority of PRIORITYBY.
const maxPriority = 255

// NeedsRules reports whether the policy has a setting that version 0.3.0 lacks.
func (p *Policy) NeedsRules() bool {
	return p.Filter != "" || p.Fair || p.Prioritized || p.Exclusive || p.Batch|p.KeyLimit|p.Rate.Count|p.KeyRate.Count|p.Expire != 0
}

// SortedBy returns the field by whose value the group sorts entries into sub-queues.
func (p *Policy) SortedBy() (field string, ok bool) {
	switch {
	case p.Ordered:
		return p.OrderBy, true
	case p.Fair:
		return p.FairBy, true
	}
	return p.PriorityBy, p.Prioritized
}

// allowsTypes reports whether a group can sort by type. Lanes would break the single order of EXCLUSIVE.
func (p *Policy) allowsTypes() bool { return p.Queue() && (p.Ordered || !p.Exclusive) }

// SortsLike reports whether two policies have the same sub-queues, and serve them in the same way.
func (p *Policy) SortsLike(o *Policy) bool {
	return p.Ordered == o.Ordered && p.Fair == o.Fair && p.Prioritized == o.Prioritized &&
		p.OrderBy == o.OrderBy && p.FairBy == o.FairBy && p.PriorityBy == o.PriorityBy
}

// ValueOf identifies the sub-queue of an entry, which is a list of alternating names and values. It returns the priority or a hash of
// the field, or 0 if there is none. After a hash collision, two values share a sub-queue.
func (p *Policy) ValueOf(entry [][]byte) uint64 {
	value, _ := p.valueOf(entry, false)
	return value
}

// StrictValueOf is ValueOf as with Step.StrictPriorities.
func (p *Policy) StrictValueOf(entry [][]byte) uint64 {
	value, _ := p.valueOf(entry, true)
	return value
}

// valueOf also returns the number of bytes that it has hashed.
func (p *Policy) valueOf(entry [][]byte, strict bool) (value uint64, size int) {
	field, sorts := p.SortedBy()
	text, ok := filter.Value(entry, field)
	switch {
	case !sorts || !ok:
		return 0, 0
	case p.Prioritized && !strict:
		return parsePriority(text), len(text)
	case p.Prioritized:
		priority, err := strconv.ParseUint(string(text), 10, 8)
		if err != nil {
			return 0, len(text)
		}
		return priority, len(text)
	}
	h := fnv.New64a()
	h.Write(text)
	return max(h.Sum64()>>1, 1), len(text)
}

// parsePriority rounds a number down, and clamps it to the range of priorities. Other text is 0.
func parsePriority(text []byte) uint64 {
	n, _ := strconv.ParseFloat(string(bytes.TrimSpace(text)), 64) // 0 if invalid, infinite if too large
	if math.IsNaN(n) {
		return 0
	}
	return uint64(min(max(n, 0), maxPriority))
}

// validRules reports whether the delivery rules of a decoded policy can work together.
func (p *Policy) validRules() bool {
	_, err := filter.Decode(p.Filter)
	unfiltered := *p
	unfiltered.Filter = ""
	const longest = 1 << 40 // ms
	switch {
	case err != nil, (p.Ordered || unfiltered.NeedsRules()) && !p.Queue():
	case p.Ordered && p.Fair, p.Prioritized && (p.Ordered || p.Fair):
	case p.Batch > 0 && !p.Ordered, p.Expire > 0 && p.Deliveries == 0, max(p.Rate.Window, p.KeyRate.Window) > longest:
	default:
		return true
	}
	return false
}
