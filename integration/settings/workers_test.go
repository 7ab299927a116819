package settings

import (
	"regexp"
	"slices"
)

// The fields of an entry. Each also has v, which is unique.
const (
	keyField       = "k"
	otherField     = "t"
	tombstoneField = "deleted"
)

const deadLetters = "{jobs}.dead"

type entry struct {
	id, key, other, value string
	tombstone             bool
}

var entryPattern = regexp.MustCompile(`\["(\d+-\d+)", \["k", "(\d)", "t", "(\d)", "v", "(\d+)"(, "deleted")?`)

func entriesIn(reply string) (all []entry) {
	for _, m := range entryPattern.FindAllStringSubmatch(reply, -1) {
		all = append(all, entry{id: m[1], key: m[2], other: m[3], value: m[4], tombstone: m[5] != ""})
	}
	return all
}

// state has the value of each key.
type state map[string]string

func (s state) apply(e entry) {
	if e.tombstone {
		delete(s, e.key)
		return
	}
	s[e.key] = e.value
}

// group is a consumer group, and what its workers have done.
type group struct {
	name    string
	queue   bool
	accepts func(entry) bool
	workers []*worker
	owed    map[string]int64 // by the value of the job, the time of the last request that no delivery has followed
	rebuilt state
	applied []string // the IDs that a plain group has yet to acknowledge
}

// worker processes the entries of a read in order. It stops when its lease ends.
type worker struct {
	name   string
	held   []entry
	readAt int64
}

func (r *run) read(g *group, w *worker) {
	r.endLease(g, w)
	if len(w.held) > 0 {
		return
	}
	w.held, w.readAt = entriesIn(r.do("XREADGROUP GROUP %s %s COUNT %d STREAMS jobs >", g.name, w.name, 1+r.rng.IntN(4))), r.now
	for _, e := range w.held {
		delete(g.owed, e.value)
	}
}

func (r *run) endLease(g *group, w *worker) {
	if g.queue && r.now-w.readAt >= r.args.number("ACKWAIT") {
		w.held = nil
	}
}

// succeed applies the next entry.
func (r *run) succeed(g *group, w *worker) {
	r.endLease(g, w)
	if len(w.held) == 0 {
		return
	}
	e := w.held[0]
	w.held = w.held[1:]
	g.rebuilt.apply(e)
	g.applied = append(g.applied, e.id)
	if g.queue || r.rng.IntN(3) > 0 {
		r.acknowledge(g, len(g.applied)-1)
	}
}

func (r *run) acknowledge(g *group, i int) {
	r.do("XACK jobs %s %s", g.name, g.applied[i])
	g.applied = slices.Delete(g.applied, i, i+1)
}

// stumble fails the next job of a work queue, and releases the later ones. A plain group has no retries,
// so its worker acknowledges an earlier entry instead.
func (r *run) stumble(g *group, w *worker) {
	r.endLease(g, w)
	if !g.queue {
		if len(g.applied) > 0 {
			r.acknowledge(g, r.rng.IntN(len(g.applied)))
		}
		return
	}
	mode := oneOf(r.rng, "FAIL", "FAIL", "FATAL")
	for _, e := range w.held {
		r.do("XQ.NACK jobs %s %s %s IDS 1 %s", g.name, w.name, mode, e.id)
		mode = "SILENT"
	}
	w.held = nil
}

// catchUp finishes all jobs that the group delivers now.
func (r *run) catchUp(g *group) {
	for more := true; more; {
		more = false
		for _, w := range g.workers {
			r.read(g, w)
			for len(w.held) > 0 {
				r.succeed(g, w)
				more = true
			}
		}
	}
	for len(g.applied) > 0 {
		r.acknowledge(g, 0)
	}
}
