package workload

import (
	"fmt"
	"slices"
	"time"
)

// surely shortens a time of the server to one that has certainly elapsed for the clients. A partition's clock may run 10% fast, and
// jump slightly forward on a leader change.
func surely(d time.Duration) time.Duration { return d * 7 / 10 }

// checkRules returns the violations of the delivery rules.
func (q *Queue) checkRules() (broken []string) {
	for group, h := range q.ruled {
		found := h.checkFilter(q.events)
		switch {
		case group == "batch":
			found = append(found, h.checkOrder(q.events)...)
		case q.Jumps:
		case group == "fair":
			found = append(found, h.checkRate(keyRate, func(e ruledEvent) string { return e.value })...)
		default:
			found = slices.Concat(found, h.checkRate(groupRate, func(ruledEvent) string { return "" }), h.checkOwners(q.AckWait))
		}
		for _, text := range found {
			broken = append(broken, "group "+group+": "+text)
		}
	}
	return broken
}

func (h *ruledHistory) checkFilter(events []ruledEvent) (broken []string) {
	for _, e := range events {
		if _, processed := h.acking[e.id]; processed != e.matches {
			broken = append(broken, fmt.Sprintf("%+v was processed: %t", e, processed))
		}
	}
	return broken
}

// checkOrder checks that each older event with the same value was acknowledged, or precedes the event in its batch.
func (h *ruledHistory) checkOrder(events []ruledEvent) (broken []string) {
	for _, r := range h.reads {
		for i, e := range r.events {
			for _, older := range events {
				if older.value == e.value && older.id.Compare(e.id) < 0 && r.back.Before(h.acking[older.id]) && !slices.Contains(r.events[:i], older) {
					broken = append(broken, fmt.Sprintf("%+v has overtaken %+v", e, older))
				}
			}
		}
	}
	return broken
}

// checkRate counts the deliveries that certainly lie in one window.
func (h *ruledHistory) checkRate(limit int, key func(ruledEvent) string) []string {
	for _, first := range h.reads {
		count := map[string]int{}
		for _, r := range h.reads {
			if r.call.Before(first.call) || r.back.Sub(first.call) > surely(rateWindow) {
				continue
			}
			for _, e := range r.events {
				count[key(e)]++
				if count[key(e)] > limit {
					return []string{fmt.Sprintf("more than %d deliveries from %+v to %+v", limit, first, r)}
				}
			}
		}
	}
	return nil
}

// checkOwners checks that a lease lies between the deliveries to different consumers.
func (h *ruledHistory) checkOwners(lease time.Duration) []string {
	for i, a := range h.reads {
		for _, b := range h.reads[:i] {
			if a.consumer != b.consumer && max(a.back.Sub(b.call), b.back.Sub(a.call)) < surely(lease) {
				return []string{fmt.Sprintf("two owners: %+v, %+v", a, b)}
			}
		}
	}
	return nil
}
