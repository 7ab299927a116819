package overview

import (
	"fmt"
	"slices"
	"strings"
)

// Arranged reports whether the partitions are worth a table: there are several, and the node tells of their slots.
func (r *Report) Arranged() bool {
	return len(r.Leaders) > 1 && slices.ContainsFunc(r.Leaders, func(l Leader) bool { return l.Slots != "" })
}

// isNew reports whether a partition has nothing yet that clients could need.
func (r *Report) isNew(l *Leader) bool { return l.Partition != 0 && l.Slots == "" && r.Arranged() }

// HasSlots says which slots the partition has.
func (l *Leader) HasSlots() string {
	switch {
	case l.Slots != "":
		return l.Slots
	case l.Partition == 0:
		return "users only"
	}
	return "none yet"
}

// Holders returns the nodes that vote in the partition, its leader first.
func (l *Leader) Holders() []string {
	others := slices.DeleteFunc(slices.Clone(l.Voters), func(id string) bool { return id == l.Node })
	if l.Node == "" {
		return others
	}
	return append([]string{l.Node}, others...)
}

// State says what the partition does: what moves, how far that is, and why. name returns what a node is called.
func (l *Leader) State(name func(id string) string) string {
	var all []string
	if l.Node == "" {
		all = append(all, "has no leader")
	}
	if g := l.Gives; g != nil {
		text := fmt.Sprintf("gives slots %s to partition %d: %d %% (%s)", g.Slots, g.To, g.Percent, g.Why)
		if g.Cancelled {
			text += ", cancelled"
		}
		if g.Waits != "" {
			text += ", waits: " + g.Waits
		}
		all = append(all, text)
	}
	if m := l.Moves; m != nil {
		all = append(all, m.says(name))
	}
	if l.Unsplit != "" {
		all = append(all, "does not split: "+l.Unsplit)
	}
	switch {
	case all != nil:
		return strings.Join(all, "; ")
	case l.Pinned:
		return "ok, placed by order"
	}
	return "ok"
}

func (m *ReplicaMove) says(name func(id string) string) (text string) {
	list := func(ids []string) string {
		names := make([]string, len(ids))
		for i, id := range ids {
			names[i] = name(id)
		}
		return and(names)
	}
	switch {
	case len(m.To) == 0:
		text = "leaves " + list(m.From)
	case len(m.From) == 0:
		text = fmt.Sprintf("comes to %s: %d %%", list(m.To), m.Percent)
	default:
		text = fmt.Sprintf("moves from %s to %s: %d %%", list(m.From), list(m.To), m.Percent)
	}
	if m.Why != "" {
		text += " (" + m.Why + ")"
	}
	return text
}
