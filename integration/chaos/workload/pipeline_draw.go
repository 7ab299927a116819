package workload

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
)

const (
	maxUnits = 24
	// maxCues limits how long a pipeline blocks if its partner fails: feedTimeout for each cue.
	maxCues     = 4
	feedTimeout = 500 * time.Millisecond
	// emptyDB is a database that has no journal.
	emptyDB = 5
)

// source is a kind of key that a command can block on. In its commands, KEY stands for the key, and
// SECONDS or MILLIS for the timeout.
type source struct {
	create string // may be empty
	fill   string // adds the token that follows it
	take   string // blocks until it can return one token
	rest   string // returns the tokens that take has left
	keeps  bool   // take consumes nothing
}

var sources = []source{
	{fill: "RPUSH KEY", take: "BLPOP KEY SECONDS", rest: "LRANGE KEY 0 -1"},
	{fill: "RPUSH KEY", take: "BLMOVE KEY KEY:moved LEFT RIGHT SECONDS", rest: "LRANGE KEY 0 -1"},
	{fill: "XADD KEY * p", take: "XREAD COUNT 1 BLOCK MILLIS STREAMS KEY 0", rest: "XRANGE KEY - +", keeps: true},
	{
		create: "XGROUP CREATE KEY g 0 MKSTREAM",
		fill:   "XADD KEY * p",
		take:   "XREADGROUP GROUP g c COUNT 1 BLOCK MILLIS STREAMS KEY >",
		rest:   "XREADGROUP GROUP g c STREAMS KEY >",
	},
}

// drawing builds a pipeline from units. A unit is a few commands, and the checks of their replies.
type drawing struct {
	*pipeline
	rng      *rand.Rand
	journals []*journal
	journal  *journal      // the next unit uses its partition
	maxPause time.Duration // of the partner, and of a command that nobody feeds
}

// draw returns a random pipeline. Half of the pipelines stay in one partition, apart from single units.
func (c *pipeliner) draw() *pipeline {
	d := &drawing{
		pipeline: &pipeline{name: fmt.Sprint(c.name, ":", len(c.sent))},
		rng:      c.rng,
		journals: c.journals,
		maxPause: c.w.Block / 50,
	}
	units := []func(){
		d.plainWrite, d.plainWrite, d.manyWrites, d.read, d.read, d.keyless, d.keyless,
		d.commit, d.commit, d.commit, d.commitAndLeave, d.commitAcrossJournals, d.selectInTransaction,
		d.findData, d.findData, d.readBacklog, d.timeOut, d.awaitPartner,
	}
	wanders := d.rng.IntN(2) == 0
	d.journal = d.anyJournal()
	for range 2 + d.rng.IntN(maxUnits-1) {
		if wanders && d.rng.IntN(3) == 0 {
			d.journal = d.anyJournal()
		}
		units[d.rng.IntN(len(units))]()
	}
	return d.pipeline
}

func (d *drawing) anyJournal() *journal { return d.journals[d.rng.IntN(len(d.journals))] }

func (d *drawing) anyPause() time.Duration {
	return time.Millisecond + time.Duration(d.rng.Int64N(int64(d.maxPause)))
}

func (d *drawing) add(format string, args ...any) *step {
	s := newStep(format, args...)
	s.index = len(d.steps)
	d.steps = append(d.steps, s)
	return s
}

func (d *drawing) expect(f func(stored) error) { d.checks = append(d.checks, f) }

// newKey returns an unused key in the partition of j.
func (d *drawing) newKey(j *journal) string { return fmt.Sprint(j.tag, d.name, ":", len(d.steps)) }

func (d *drawing) write(j *journal, selects *step) write {
	token := fmt.Sprint("#", d.name, ":", len(d.steps))
	w := write{d.add("XADD %s NOMKSTREAM * k v p %s", j.key, token), j, token, selects}
	d.writes = append(d.writes, w)
	return w
}

// transaction adds MULTI, the commands of queue, and end. It returns the step of end.
func (d *drawing) transaction(end string, queue func()) *step {
	multi := d.add("MULTI")
	queue()
	tx := transaction{queue: slices.Clone(d.steps[multi.index+1:])}
	tx.end = d.add("%s", end)
	d.transactions = append(d.transactions, tx)
	return tx.end
}

func (d *drawing) plainWrite() { d.write(d.journal, nil) }

// manyWrites draws writes that the node combines into runs. A split can separate their two journals.
func (d *drawing) manyWrites() {
	two := [...]*journal{d.journal, d.anyJournal()}
	for range 2 + d.rng.IntN(30) {
		d.write(two[d.rng.IntN(2)], nil)
	}
}

// lastEntry is the command that reads the last entry of a journal.
const lastEntry = "XREVRANGE %s + - COUNT 1"

func (d *drawing) read() {
	j := d.journal
	read := d.add(lastEntry, j.key)
	d.expect(func(ids stored) error { return d.checkSees(ids, read, j, read.index) })
	d.expect(func(ids stored) error { return d.checkMisses(ids, read, j, read) })
}

func (d *drawing) keyless() {
	switch d.rng.IntN(3) {
	case 0:
		ping := d.add("PING #%d", len(d.steps))
		d.expect(func(stored) error { return checkTokens(ping, ping.words[1]) })
	case 1:
		publish := d.add("PUBLISH %s m", d.name)
		d.expect(func(stored) error { return checkAtLeast(publish, 0) })
	default:
		size := d.add("DBSIZE")
		d.expect(func(stored) error { return checkAtLeast(size, len(d.journals)) })
	}
}

func (d *drawing) commit() { d.writeTogether(d.journal, d.journal) }

// commitAcrossJournals adds a transaction that fails unless both journals are in one partition.
func (d *drawing) commitAcrossJournals() { d.writeTogether(d.journal, d.anyJournal()).mayFail = true }

func (d *drawing) writeTogether(a, b *journal) (exec *step) {
	var first, second write
	exec = d.transaction("EXEC", func() {
		first = d.write(a, nil)
		second = d.write(b, nil)
	})
	d.expect(func(ids stored) error {
		if ids.has(first.token) != ids.has(second.token) {
			return fmt.Errorf("a transaction was split: got one of %v and %v, want both or neither", first, second)
		}
		return nil
	})
	return exec
}

// commitAndLeave adds a transaction, and then a cue in any partition. The partner must find the
// transaction's entries as soon as it has the cue.
func (d *drawing) commitAndLeave() {
	j := d.journal
	exec := d.writeTogether(j, j)
	if len(d.cues) == maxCues {
		return
	}
	read := newStep(lastEntry, j.key)
	d.cue(d.anyJournal(), 0, read)
	d.expect(func(ids stored) error {
		if !exec.committed() {
			return nil
		}
		return d.checkSees(ids, read, j, exec.index)
	})
}

func (d *drawing) cue(at *journal, pause time.Duration, steps ...*step) {
	key := d.newKey(at) + ":cue"
	push := d.add("RPUSH %s cue", key)
	for _, s := range steps {
		s.index = push.index
	}
	d.cues = append(d.cues, cue{key, pause, steps})
}

// selectInTransaction adds a transaction with SELECT, which usually aborts. The write after it shows
// which database is selected.
func (d *drawing) selectInTransaction() {
	const (
		commits = iota
		discarded
		invalid
		watchFails
		endings
	)
	ending, end := d.rng.IntN(endings), "EXEC"
	var causes []*step // the transaction must abort if these succeed
	key := d.newKey(d.journal)
	switch ending {
	case discarded:
		end = "DISCARD"
	case watchFails:
		causes = append(causes, d.add("WATCH %s", key), d.add("SET %s changed", key))
	}
	var selects *step
	exec := d.transaction(end, func() {
		d.write(d.journal, nil)
		selects = d.add("SELECT %d", emptyDB)
		if ending == invalid {
			d.add("XADD").mayFail = true
		}
	})
	exec.mayFail = ending == invalid
	d.write(d.journal, selects)
	d.add("SELECT 0")
	if ending == watchFails {
		d.add("DEL %s", key)
	}
	d.expect(func(stored) error {
		if ending != commits && exec.committed() && allOK(causes...) {
			return fmt.Errorf("got %v, want an aborted transaction", exec)
		}
		return nil
	})
}

// readBacklog reads the journal with BLOCK. The group finds entries unless it has read them all.
func (d *drawing) readBacklog() {
	j := d.journal
	read := d.add("XREADGROUP GROUP %s c COUNT 2 BLOCK 1 NOACK STREAMS %s >", Group, j.key)
	d.expect(func(ids stored) error { return d.checkMisses(ids, read, j, read) })
}

// anySource returns a random source on a new key, and adds the command that creates it.
func (d *drawing) anySource(timeout time.Duration) (s source, key string) {
	s = sources[d.rng.IntN(len(sources))]
	key = d.newKey(d.journal)
	timeout = timeout.Truncate(time.Millisecond)
	r := strings.NewReplacer("KEY", key, "SECONDS", fmt.Sprint(timeout.Seconds()), "MILLIS", fmt.Sprint(timeout.Milliseconds()))
	s = source{r.Replace(s.create), r.Replace(s.fill), r.Replace(s.take), r.Replace(s.rest), s.keeps}
	if s.create != "" {
		d.add("%s", s.create)
	}
	return s, key
}

// drain adds the commands that read the rest of a source, and delete it.
func (d *drawing) drain(s source, key string) (rest *step) {
	rest = d.add("%s", s.rest)
	d.add("DEL %s %s:moved", key, key)
	return rest
}

// findData adds a blocking command that finds two tokens. It must consume one, or none if it fails.
func (d *drawing) findData() {
	s, key := d.anySource(feedTimeout)
	first := d.add("%s #first", s.fill)
	second := d.add("%s #second", s.fill)
	take := d.add("%s", s.take)
	rest := d.drain(s, key)
	d.expect(func(stored) error {
		switch {
		case !allOK(first, second) || take.outcome == history.Unknown:
			return nil
		case take.ok() && !s.keeps:
			return cmp.Or(checkTokens(take, "#first"), checkTokens(rest, "#second"))
		}
		return cmp.Or(checkTokens(take, "#first"), checkTokens(rest, "#first", "#second"))
	})
}

// timeOut adds a blocking command that only the command after it feeds, so it must time out.
func (d *drawing) timeOut() {
	s, key := d.anySource(d.anyPause())
	take := d.add("%s", s.take)
	late := d.add("%s #late", s.fill)
	rest := d.drain(s, key)
	d.expect(func(stored) error {
		if !allOK(take, late) {
			return nil
		}
		return cmp.Or(checkTokens(take), checkTokens(rest, "#late"))
	})
}

// awaitPartner adds a blocking command that the partner feeds, and a write to any journal. The
// partner usually reads that journal first, and must not find the write or a later one.
func (d *drawing) awaitPartner() {
	if len(d.cues) == maxCues {
		return
	}
	j := d.journal
	if d.rng.IntN(3) == 0 {
		j = d.anyJournal()
	}
	s, key := d.anySource(feedTimeout)
	read, feed := newStep(lastEntry, j.key), newStep("%s #fed", s.fill)
	if d.rng.IntN(4) == 0 {
		d.cue(d.journal, 0, feed) // races with the command as it begins to block
	} else {
		d.cue(d.journal, d.anyPause(), read, feed)
	}
	take := d.add("%s", s.take)
	d.write(j, nil)
	rest := d.drain(s, key)
	d.expect(func(ids stored) error {
		fed := len(tokensOf(take.reply)) > 0
		beforeTimeout := read.answeredAt.Sub(d.sentAt) < surely(feedTimeout)
		if fed || take.ok() && beforeTimeout {
			return d.checkMisses(ids, read, j, take)
		}
		return nil
	})
	d.expect(func(stored) error {
		if len(tokensOf(take.reply)) == 0 || s.keeps {
			return nil
		}
		return checkTokens(rest)
	})
}
