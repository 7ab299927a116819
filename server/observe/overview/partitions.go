package overview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// Arranged reports whether there are several partitions and the node reports their hash slots. Only then is a table of partitions
// worth showing.
func (r *Report) Arranged() bool {
	return len(r.Leaders) > 1 && slices.ContainsFunc(r.Leaders, func(l Leader) bool { return l.Slots != "" })
}

// isNew reports whether a partition has no slots yet, so that no client depends on it.
func (r *Report) isNew(l *Leader) bool { return l.Partition != 0 && l.Slots == "" && r.Arranged() }

// checkPartitions fills in which partitions are degraded or are receiving slots, and warns of stalled slot migrations and replica
// moves.
func (r *Report) checkPartitions() {
	for i := range r.Leaders {
		l := &r.Leaders[i]
		l.Degraded, l.Unsplit = r.degraded(l), r.withAddresses(l.Unsplit)
		about := fmt.Sprint("Partition ", l.Partition)
		if l.Gives != nil {
			g := *l.Gives // copied, because the node's topology shares the original
			g.Waits = r.withAddresses(g.Waits)
			l.Gives = &g
			r.markTargets(l)
			if g.Stalled {
				r.add(Finding{About: about, Says: "cannot finish its split or merge: " + g.Waits,
					More: "The operation resumes automatically once this is fixed. To cancel it, run millrace cluster cancel."})
			}
		}
		if l.Moves != nil && l.Moves.Waits != "" {
			m := *l.Moves
			m.Waits = r.withAddresses(m.Waits)
			l.Moves = &m
			r.add(Finding{About: about, Says: "cannot move its replicas: " + m.Waits,
				More: "Rebalancing resumes automatically once this is fixed. To choose other nodes, run millrace cluster place."})
		}
	}
}

// markTargets describes a migration at its target, and at the new partitions whose migrations follow it.
func (r *Report) markTargets(source *Leader) {
	waits := source.Gives.Waits
	if source.Node == "" {
		waits = fmt.Sprintf("partition %d has no leader", source.Partition)
	}
	for i := range r.Leaders {
		switch l := &r.Leaders[i]; {
		case l.Partition == source.Gives.To:
			l.Takes, l.TakesWaits = new(source.Partition), waits
		case l.awaitsSlots():
			l.TakesWaits = waits
		}
	}
}

// awaitsSlots reports whether a split has created the partition, but has not given it slots yet.
func (l *Leader) awaitsSlots() bool { return l.Partition != 0 && l.Slots == "" && l.Gives == nil }

// degraded describes the replicas of a partition that are missing or cannot currently store writes. It returns "" if there are none.
func (r *Report) degraded(l *Leader) string {
	if r.isNew(l) {
		return ""
	}
	var all []string
	if problems := r.problemsOf(l, slices.Concat(l.Voters, l.Learners)); len(problems) > 0 {
		all = append(all, describeProblems(problems))
	}
	if n := len(l.Voters); n > 0 && n < l.Wanted {
		all = append(all, fmt.Sprintf("%d of %d replicas", n, l.Wanted))
	}
	return strings.Join(all, ", ")
}

// withAddresses replaces node IDs in text with node addresses, which all pages use.
func (r *Report) withAddresses(text string) string {
	for i := range r.Nodes {
		if n := &r.Nodes[i]; n.ID != "" && !strings.HasPrefix(n.Addr, ":") {
			text = strings.ReplaceAll(text, "node "+n.ID, "node "+n.Addr)
		}
	}
	return text
}

// HasSlots describes the partition's slots.
func (l *Leader) HasSlots() string {
	switch {
	case l.Slots != "":
		return l.Slots
	case l.Partition == 0:
		return "none (ACL users only)"
	case l.Gives != nil:
		return "none"
	}
	return "none yet"
}

// Holders returns the partition's voters and permanent learners, leader first.
func (l *Leader) Holders() []string {
	others := slices.DeleteFunc(slices.Concat(l.Voters, l.Learners), func(id string) bool { return id == l.Node })
	if l.Node == "" {
		return others
	}
	return append([]string{l.Node}, others...)
}

// State describes the partition's activity: what is being migrated, its progress, and the reason. name returns a node's display name.
func (l *Leader) State(name func(id string) string) string {
	var all []string
	switch {
	case l.Node != "":
	case l.awaitsSlots():
		all = append(all, "starting")
	default:
		all = append(all, "no leader")
	}
	if l.Degraded != "" {
		all = append(all, "degraded: "+l.Degraded)
	}
	if l.Takes != nil {
		all = append(all, fmt.Sprintf("receiving slots from partition %d", *l.Takes))
	} else if l.Node != "" && l.awaitsSlots() {
		all = append(all, "waiting for slots")
	}
	if l.TakesWaits != "" {
		all = append(all, "blocked: "+l.TakesWaits)
	}
	if g := l.Gives; g != nil {
		text := fmt.Sprintf("migrating slots %s to partition %d: %d%% (%s)", g.Slots, g.To, g.Percent, causeText(g.Why))
		if g.Cancelled {
			text += ", canceled"
		}
		if g.Waits != "" {
			text += ", blocked: " + g.Waits
		}
		all = append(all, text)
	}
	if m := l.Moves; m != nil {
		all = append(all, describeMove(m, name))
	}
	if l.Unsplit != "" {
		all = append(all, "cannot split: "+l.Unsplit)
	}
	switch {
	case all != nil:
		return strings.Join(all, "; ")
	case l.Pinned:
		return "ok, pinned"
	}
	return "ok"
}

func describeMove(m *stats.ReplicaMove, name func(id string) string) (text string) {
	list := func(ids []string) string {
		names := make([]string, len(ids))
		for i, id := range ids {
			names[i] = name(id)
		}
		return display.And(names)
	}
	switch {
	case len(m.To) == 0:
		text = "removing replica from " + list(m.From)
	case len(m.From) == 0:
		text = fmt.Sprintf("adding replica on %s: %d%%", list(m.To), m.Percent)
	default:
		text = fmt.Sprintf("moving replica from %s to %s: %d%%", list(m.From), list(m.To), m.Percent)
	}
	if m.Why != "" {
		text += " (" + causeText(m.Why) + ")"
	}
	if m.Waits != "" {
		text += ", blocked: " + m.Waits
	}
	return text
}

// causeText formats the stored reason for an operation. Nodes of all versions store "ordered" for an operator's command.
func causeText(why string) string {
	if why == "ordered" {
		return "manual"
	}
	return why
}
