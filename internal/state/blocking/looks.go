package blocking

import (
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// question is what all members of a class wait for.
type question struct {
	first   Key
	more    string // the other keys
	group   string
	member  string
	minIdle int64
}

// class is the waiters that wait for the same pending entries: those with the same keys, group and
// idle time. When an entry may have become idle, one of them looks for all. Otherwise, of a
// thousand waiters for the same entry, 999 would look for nothing.
type class struct {
	question
	number  uint64  // no other class has it: orders classes with the same time
	at      int64   // when to look again, 0: never
	queued  bool    // in the registry's looks
	line    line    // members that are not reserved, in the order of their arrival
	members int     // including reserved ones
	asked   *Waiter // the member that looks; no other member does until the result is known
}

// atOnce is a time in the past: the class should look at once.
const atOnce = 1

// Ask reports whether w may look now, and notes that it looks for its class. false: a member of the
// class is looking already. That may be w itself, on another goroutine. A waiter without CLAIM has
// no class and may always look. SetLook, Release or Remove reports the result.
func (r *Registry) Ask(w *Waiter) bool {
	if c := w.class; c != nil && c.asked != nil {
		return false
	}
	return r.Keep(w)
}

// Keep is Ask for a waiter that may be looking already. The caller calls it when the look of w is
// done and w should be reserved: false says that another member is looking by now.
func (r *Registry) Keep(w *Waiter) bool {
	c := w.class
	if c == nil {
		return true
	}
	if c.asked != nil && c.asked != w {
		return false
	}
	c.asked = w
	r.schedule(c, c.at)
	return true
}

// SetLook ends the look of w and says when its class should look again; 0: at no set time, only
// when the stream changes.
func (r *Registry) SetLook(w *Waiter, at int64) {
	if c := w.class; c != nil {
		if c.asked == w {
			c.asked = nil
		}
		r.schedule(c, at)
	}
}

// Due returns a waiter whose class should look at the time now or before, and notes that it looks
// for the class; nil when no class is due.
func (r *Registry) Due(now int64) *Waiter {
	if r.looks == nil {
		return nil
	}
	c, ok := trees.Of(r.looks).Min()
	if !ok || c.at > now {
		return nil
	}
	w, _ := trees.Of(c.line.order).Min() // a queued class has a waiter in line
	c.asked = w
	r.schedule(c, c.at)
	return w
}

// NextLook returns when the next class should look, 0 for never.
func (r *Registry) NextLook() int64 {
	if r.looks != nil {
		if c, ok := trees.Of(r.looks).Min(); ok {
			return c.at
		}
	}
	return 0
}

// EachFirstTaker calls fn, for every group, with the first waiter in line for k that takes released
// entries (Wait.Taker).
func (r *Registry) EachFirstTaker(k Key, fn func(*Waiter)) {
	r.eachFirst(k, fn, func(g *groupLine) *line { return &g.takers })
}

// join makes w a member of its class.
func (r *Registry) join(w *Waiter) {
	q := w.question()
	c := r.classes[q]
	if c == nil {
		r.formed++
		c = &class{question: q, number: r.formed}
		r.classes[q] = c
	}
	c.members++
	w.class = c
	if c.asked == nil {
		r.schedule(c, w.LookAt)
	}
}

// part removes w, which is in no line, from its class.
func (r *Registry) part(w *Waiter) {
	c := w.class
	w.class = nil
	c.members--
	if c.asked == w {
		c.asked, c.at = nil, atOnce
	}
	if c.members == 0 {
		c.at = 0
		delete(r.classes, c.question)
	}
	r.schedule(c, c.at)
}

// schedule sets when the class looks, and queues it if it has a member that can look.
func (r *Registry) schedule(c *class, at int64) {
	if c.queued {
		trees.Of(r.looks).Delete(c)
	}
	c.at = at
	c.queued = at != 0 && c.asked == nil && !c.line.empty()
	if !c.queued {
		return
	}
	if r.looks == nil {
		r.looks = trees.New(looksBefore)
	}
	trees.Of(r.looks).Set(c)
}

func looksBefore(a, b *class) bool {
	if a.at != b.at {
		return a.at < b.at
	}
	return a.number < b.number
}

func (w *Waiter) question() question {
	q := question{first: w.Keys[0], group: w.Group, member: w.Member, minIdle: w.MinIdle}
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
