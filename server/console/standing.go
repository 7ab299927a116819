package console

import (
	"github.com/gomodule/redigo/redis"

	"github.com/millrace-io/millrace/internal/front/overview"
)

// standing is the state of an entry in a group.
type standing struct {
	Group overview.Text
	Says  string
	Done  bool
}

// maxStandings is for how many groups a page shows the state of an entry.
const maxStandings = 50

// standings returns the state of an entry in each group: still to be delivered, pending, or done.
func (r *request) standings(p subject, id string) (all []standing, err error) {
	groups, err := r.lastIDs(p)
	if err != nil {
		return nil, err
	}
	for _, g := range groups[:min(len(groups), maxStandings)] {
		s, err := r.standing(p.To(g.name), id, g.id)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

// delivered is how far a group has read.
type delivered struct {
	name overview.Text
	id   string // last-delivered ID
}

func (r *request) lastIDs(p subject) ([]delivered, error) {
	groups, err := redis.Values(r.do("XINFO", "GROUPS", p.Stream))
	if err != nil {
		return nil, err
	}
	all := make([]delivered, len(groups))
	for i, g := range groups {
		fields, err := redis.Values(g, nil)
		if err != nil {
			return nil, err
		}
		for j := 0; j+1 < len(fields); j += 2 {
			switch name, _ := redis.String(fields[j], nil); name {
			case "name":
				text, _ := redis.String(fields[j+1], nil)
				all[i].name = overview.Text(text)
			case "last-delivered-id":
				all[i].id, _ = redis.String(fields[j+1], nil)
			}
		}
	}
	return all, nil
}

func (r *request) standing(p subject, id, last string) (standing, error) {
	is := func(says string) (standing, error) { return standing{Group: p.Group, Says: says}, nil }
	toCome, err := redis.Int(r.do("MILLRACE", "COUNT", p.Stream, "("+last, id))
	switch {
	case err != nil:
		return standing{}, err
	case toCome == 1:
		return is("gets it next")
	case toCome > 1:
		return is("has not got it yet: " + overview.Count(toCome-1, "entry is", "entries are") + " before it")
	}
	found, err := pendingOf(r.do("XPENDING", p.Stream, p.Group, id, id, 1))
	switch {
	case err != nil:
		return standing{}, err
	case len(found) == 0:
		return standing{p.Group, "is done with it: acknowledged, or skipped", true}, nil
	case found[0].Released() && found[0].Count == 0 && r.hasWaiting(p):
		return is("has not got it yet: ORDERBY delivers it after the earlier entries with its value")
	case found[0].Released():
		return is("has it pending, released for the next consumer that claims")
	}
	e := found[0]
	return is("has it pending with " + e.Consumer.Short() + " for " + e.Waits() + ", given " + e.Given())
}

// hasWaiting reports whether entries of a group wait for others with the same ORDERBY value.
func (r *request) hasWaiting(p subject) bool {
	var info struct {
		Waiting int `redis:"waiting"`
	}
	pairs, err := redis.Values(r.do("XQ.INFO", p.Stream, p.Group))
	return err == nil && redis.ScanStruct(pairs, &info) == nil && info.Waiting > 0
}
