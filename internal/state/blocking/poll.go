package blocking

import (
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// classKey identifies the pending entries that a set of waiters with CLAIM waits for; see class.
type classKey struct {
	first   Key
	more    string // the other keys
	group   string
	member  string
	types   TypeSet
	minIdle int64

	addressed, exclusive, unfinished, job bool
}

// class is a set of waiters that wait for the same pending entries: those with the same keys, group, types and idle time. When an entry may
// have become idle, one member polls on behalf of all. Otherwise 999 of a thousand waiters for the same entry would poll in vain.
type class struct {
	classKey
	number    uint64  // unique; orders classes with the same poll time
	at        int64   // time of the next poll; 0 means never
	scheduled bool    // the class is in Registry.polls
	queue     queue   // unreserved members, in order of arrival
	members   int     // including reserved ones
	poller    *Waiter // the member that is polling; no other member polls until its result is known
}

// immediately is a poll time in the past, so a poll scheduled for it is due at once.
const immediately = 1

// BeginPoll reports whether w may now check for idle pending entries, and if so marks w as the poller of its class (the waiters for
// the same entries). It returns false if a member of the class is already polling, which may be w itself on another goroutine. A
// waiter without CLAIM has no class and may always poll. The caller ends the poll with SetNextPoll, Release or Remove.
func (r *Registry) BeginPoll(w *Waiter) bool {
	if c := w.class; c != nil && c.poller != nil {
		return false
	}
	return r.ContinuePoll(w)
}

// ContinuePoll is like BeginPoll, but also succeeds if w itself is already polling. Call it when the poll of w has finished and w is about to
// be reserved. It returns false if another member has started polling in the meantime.
func (r *Registry) ContinuePoll(w *Waiter) bool {
	c := w.class
	if c == nil {
		return true
	}
	if c.poller != nil && c.poller != w {
		return false
	}
	c.poller = w
	r.schedule(c, c.at)
	return true
}

// SetNextPoll ends the poll of w and sets when the waiters for the same pending entries should poll again. If at is 0, they poll only
// when the stream changes.
func (r *Registry) SetNextPoll(w *Waiter, at int64) {
	if c := w.class; c != nil {
		if c.poller == w {
			c.poller = nil
		}
		r.schedule(c, at)
	}
}

// PollAll makes every scheduled poll due at once.
func (r *Registry) PollAll() {
	for _, c := range r.classes {
		if c.at != 0 {
			r.schedule(c, immediately)
		}
	}
}

// Due returns a waiter that should check for idle pending entries at now, and marks it as the poller of its class. It returns nil if
// no poll is due.
func (r *Registry) Due(now int64) *Waiter {
	if r.polls == nil {
		return nil
	}
	c, ok := trees.Of(r.polls).Min()
	if !ok || c.at > now {
		return nil
	}
	w, _ := trees.Of(c.queue.order).Min() // a scheduled class has a queued waiter
	c.poller = w
	r.schedule(c, c.at)
	return w
}

// NextPoll returns the earliest time at which a waiter should check for idle pending entries, or 0 if no poll is scheduled.
func (r *Registry) NextPoll() int64 {
	if r.polls != nil {
		if c, ok := trees.Of(r.polls).Min(); ok {
			return c.at
		}
	}
	return 0
}

// EachFirstForReleased is like EachFirst for the waiters that accept released entries (Wait.AcceptsReleased).
func (r *Registry) EachFirstForReleased(s Signal, fn func(*Waiter)) {
	r.eachFirst(s, fn, func(g *groupQueue) *queue { return &g.released })
}

// joinClass adds w to the class of waiters for the same pending entries, creating the class if necessary.
func (r *Registry) joinClass(w *Waiter) {
	q := w.classKey()
	c := r.classes[q]
	if c == nil {
		r.created++
		c = &class{classKey: q, number: r.created}
		r.classes[q] = c
	}
	c.members++
	w.class = c
	if c.poller == nil {
		r.schedule(c, w.PollAt)
	}
}

// leaveClass removes w, which must not be queued, from its class.
func (r *Registry) leaveClass(w *Waiter) {
	c := w.class
	w.class = nil
	c.members--
	if c.poller == w {
		c.poller, c.at = nil, immediately
	}
	if c.members == 0 {
		c.at = 0
		delete(r.classes, c.classKey)
	}
	r.schedule(c, c.at)
}

// schedule sets the poll time of the class, and adds the class to the poll schedule if it has a member that can poll.
func (r *Registry) schedule(c *class, at int64) {
	if c.scheduled {
		trees.Of(r.polls).Delete(c)
	}
	c.at = at
	c.scheduled = at != 0 && c.poller == nil && !c.queue.empty()
	if !c.scheduled {
		return
	}
	if r.polls == nil {
		r.polls = trees.New(pollsBefore)
	}
	trees.Of(r.polls).Set(c)
}

func pollsBefore(a, b *class) bool {
	if a.at != b.at {
		return a.at < b.at
	}
	return a.number < b.number
}

func (w *Waiter) classKey() classKey {
	q := classKey{first: w.Keys[0], group: w.Group, member: w.Member, types: w.Types, minIdle: w.MinIdle, job: w.Job != nil}
	q.addressed, q.exclusive, q.unfinished = w.Addressed, w.Exclusive, w.Unfinished
	if len(w.Keys) == 1 {
		return q
	}
	var more strings.Builder
	for _, k := range w.Keys[1:] {
		more.WriteString(strconv.Itoa(k.DB) + " " + strconv.Itoa(len(k.Name)) + " " + k.Name)
	}
	q.more = more.String()
	return q
}
