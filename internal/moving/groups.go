package moving

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gomodule/redigo/redis"
)

// group is what XINFO GROUPS says about a group of a stream.
type group struct {
	name, last string
	pending    int64
	read       int64 // -1: not known, as in each Redis before 7.0
}

func groupsOf(reply any) (groups []group, err error) {
	all, err := redis.Values(reply, nil)
	for _, one := range all {
		facts, _ := one.([]any)
		g := group{read: -1}
		for i := 1; i < len(facts); i += 2 {
			name, _ := facts[i-1].([]byte)
			text, _ := facts[i].([]byte)
			number, isNumber := facts[i].(int64)
			switch string(name) {
			case "name":
				g.name = string(text)
			case "last-delivered-id":
				g.last = string(text)
			case "pending":
				g.pending = number
			case "entries-read":
				if isNumber {
					g.read = number
				}
			}
		}
		groups = append(groups, g)
	}
	return groups, err
}

// finishGroups compares the groups that have read since the copying began, and tells them how many entries they have read: their lag
// follows from that.
func (f *Follower) finishGroups() error {
	for k := range f.groups {
		if _, err := f.asked.ask("SELECT", k.database); err != nil {
			return err
		}
		reply, err := f.asked.ask("XINFO", "GROUPS", k.key)
		if _, refused := err.(redis.Error); refused {
			continue // the stream is gone
		}
		if err == nil {
			err = f.finishGroupsOf(k, reply)
		}
		if err != nil {
			return err
		}
	}
	return f.node.wait()
}

func (f *Follower) finishGroupsOf(k dbKey, reply any) error {
	there, err := groupsOf(reply)
	if err == nil {
		err = f.node.use(k.database)
	}
	if err != nil {
		return err
	}
	compare := func(reply any, refused error) error {
		if refused != nil {
			return nil // it has expired since the Redis was asked; were it missing, the count of keys would show that
		}
		here, err := groupsOf(reply)
		if !slices.EqualFunc(there, here, func(a, b group) bool { return a.name == b.name && a.last == b.last && a.pending == b.pending }) {
			return fmt.Errorf("the groups of the stream %q are %+v on the Redis, and %+v on the node", k.key, there, here)
		}
		return err
	}
	err = f.node.send(command{then: compare}, "XINFO", "GROUPS", k.key)
	for i := 0; i < len(there) && err == nil; i++ {
		g := there[i]
		err = f.node.send(command{then: unlessGone}, "XGROUP", "SETID", k.key, g.name, g.last, "ENTRIESREAD", g.read)
	}
	return err
}

// unlessGone returns the error of a command on a stream, unless it says that the stream has expired meanwhile.
func unlessGone(_ any, err error) error {
	if err != nil && strings.Contains(err.Error(), "requires the key to exist") {
		return nil
	}
	return err
}
