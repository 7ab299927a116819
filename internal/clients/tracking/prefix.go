package tracking

import (
	"cmp"
	"slices"
)

// prefix is a key prefix, with the trackers that are registered for it.
type prefix struct {
	text     string
	trackers []*Tracker
}

// prefixes holds all prefixes of a table. Matching a key costs one lookup per distinct prefix length, however many prefixes there are.
type prefixes struct {
	byText  map[string]*prefix
	lengths map[int]int // number of prefixes of each length
}

func (ps *prefixes) add(text string, t *Tracker) {
	p := ps.byText[text]
	if p == nil {
		p = &prefix{text: text}
		ps.byText[text] = p
		ps.lengths[len(text)]++
	}
	if _, already := t.prefixes[p]; !already {
		t.prefixes[p] = len(p.trackers)
		p.trackers = append(p.trackers, t)
	}
}

// drop removes t from all its prefixes. A prefix without trackers is removed, too.
func (ps *prefixes) drop(t *Tracker) {
	for p, i := range t.prefixes {
		last := len(p.trackers) - 1
		p.trackers[i] = p.trackers[last]
		p.trackers[i].prefixes[p] = i
		p.trackers[last] = nil
		p.trackers = p.trackers[:last]
		if last > 0 {
			continue
		}
		delete(ps.byText, p.text)
		ps.lengths[len(p.text)]--
		if ps.lengths[len(p.text)] == 0 {
			delete(ps.lengths, len(p.text))
		}
	}
	clear(t.prefixes)
}

// match returns the prefixes that match any of the keys, in byte order. Each prefix lists its matching keys in their original order.
// It omits a prefix whose only tracker ignores the writer by.
func (ps *prefixes) match(keys []string, by *Tracker) []matched {
	if len(ps.byText) == 0 {
		return nil
	}
	var found map[*prefix][]string
	for _, k := range keys {
		for n := range ps.lengths {
			if n > len(k) {
				continue
			}
			p := ps.byText[k[:n]]
			if p == nil || len(p.trackers) == 1 && p.trackers[0].ignores(by) {
				continue
			}
			if found == nil {
				found = make(map[*prefix][]string)
			}
			found[p] = append(found[p], k)
		}
	}
	var all []matched
	for p, keys := range found {
		all = append(all, matched{p, keys})
	}
	slices.SortFunc(all, func(a, b matched) int { return cmp.Compare(a.prefix.text, b.prefix.text) })
	return all
}

type matched struct {
	*prefix
	keys []string
}
