package workload

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// delivery is one delivery of a job.
type delivery struct {
	call, back time.Time // when the command was sent, and when its reply arrived
	returned   time.Time // when the worker released the job with XQ.NACK; zero if it did not
}

// mayPrecede reports whether this delivery can have happened before next, given that replies can arrive out of order. The first worker
// holds the job exclusively until wait has elapsed or it releases the job.
func (d delivery) mayPrecede(next delivery, wait time.Duration) bool {
	return next.back.Sub(d.call) >= wait || !d.returned.IsZero() && next.back.After(d.returned)
}

// Check compares the clients' records with the dead letters, and returns the violations. It checks that no job is lost, no finished
// job is redelivered, and a poison job becomes exactly one dead letter. It also checks that jobs with the same ORDERBY value are
// delivered sequentially, and that the counters of XQ.INFO are consistent.
func (q *Queue) Check(c Conn) (broken []string, err error) {
	deadLetters := map[string]int{}
	reply, err := One(c, "XRANGE", q.deadLetterKey(), "-", "+")
	if err != nil {
		return nil, err
	}
	list, _ := reply.([]any)
	for _, e := range list {
		deadLetter := Pairs(e.([]any)[1])
		payload, _ := deadLetter["p"].(string)
		deadLetters[payload]++
		if tries := fmt.Sprint(deadLetter["dead-deliveries"]); tries > fmt.Sprint(maxTries) || len(tries) > 1 {
			broken = append(broken, fmt.Sprintf("job %s was given %s times before it died", payload, tries))
		}
	}
	for payload, j := range q.jobs {
		j.dead = deadLetters[payload] > 0
		for _, wrong := range j.check(deadLetters[payload], q) {
			broken = append(broken, fmt.Sprintf("job %s %s: %+v, %d letters", payload, wrong, *j, deadLetters[payload]))
		}
	}
	broken = append(broken, q.checkOrder()...)
	broken = append(broken, q.checkInFlight()...)
	broken = append(broken, q.checkRules()...)
	reply, err = One(c, "XQ.INFO", q.key(), "crew")
	if err != nil {
		return broken, err
	}
	return append(broken, q.checkCounters(Pairs(Pairs(reply)["groups"].([]any)[0]), len(list))...), nil
}

func (j *queuedJob) check(deadLetters int, q *Queue) (broken []string) {
	is := func(what string, so bool) {
		if so {
			broken = append(broken, what)
		}
	}
	is("came though it was refused", j.refused && len(j.deliveries)+deadLetters > 0)
	is("was lost", j.added && j.finished.IsZero() && !j.unsure && deadLetters == 0)
	if j.twice {
		return broken
	}
	is("has several letters", deadLetters > 1)
	is("is finished and dead", !j.finished.IsZero() && deadLetters > 0)
	for i, g := range j.deliveries {
		is("was given after it was finished", !j.finished.IsZero() && g.call.After(j.finished))
		if q.Jumps {
			continue
		}
		// A partition's clock may run 10% fast, and jump slightly forward on a leader change.
		is("came too early", j.later.Sub(g.back) > 200*time.Millisecond)
		for _, other := range j.deliveries[:i] {
			alone := surely(q.AckWait)
			is("has two workers", !other.mayPrecede(g, alone) && !g.mayPrecede(other, alone))
		}
	}
	return broken
}

// pendingUntil returns a time until which the job was definitely pending, starting from its first delivery.
func (j *queuedJob) pendingUntil() (end time.Time) {
	if !j.dead {
		end = j.acking // a dead job may have been dead-lettered before a slow worker sent its XACK
	}
	for _, g := range j.deliveries {
		if g.call.After(end) {
			end = g.call
		}
	}
	return end
}

// checkOrder checks that no job is delivered before an older job with the same ORDERBY value is done.
func (q *Queue) checkOrder() (broken []string) {
	for a, older := range q.jobs {
		if len(older.deliveries) == 0 || older.twice {
			continue
		}
		done := older.pendingUntil()
		for b, job := range q.jobs {
			if job.value == older.value && !job.twice && older.id.Compare(job.id) < 0 &&
				slices.ContainsFunc(job.deliveries, func(g delivery) bool { return g.back.Before(done) }) {
				broken = append(broken, fmt.Sprintf("job %s came before %s of the same value was done: %+v, %+v", b, a, *job, *older))
			}
		}
	}
	return broken
}

// heldFor returns a time until which the worker of the nth delivery definitely held the job, or zero if no such time is known.
func (j *queuedJob) heldFor(nth int) (end time.Time) {
	g := j.deliveries[nth]
	sooner := func(t time.Time) {
		if !t.Before(g.back) && (end.IsZero() || t.Before(end)) {
			end = t
		}
	}
	sooner(g.returned)
	if !j.dead {
		sooner(j.acking)
	}
	for i, other := range j.deliveries {
		if i != nth && other.call.Before(g.back) && other.back.After(g.call) {
			return time.Time{} // the replies may have arrived out of order
		}
		sooner(other.call)
	}
	return end
}

// checkInFlight checks that the workers never held more jobs than the group allows.
func (q *Queue) checkInFlight() []string {
	type change struct {
		at time.Time
		by int
	}
	var all []change
	for _, j := range q.jobs {
		for nth, g := range j.deliveries {
			end := j.heldFor(nth)
			if timeout := g.call.Add(surely(q.AckWait)); timeout.Before(end) {
				end = timeout // a read releases a job that has timed out, and may deliver another value first
			}
			if end.After(g.back) && !j.twice {
				all = append(all, change{g.back, 1}, change{end, -1})
			}
		}
	}
	slices.SortFunc(all, func(a, b change) int { return cmp.Or(a.at.Compare(b.at), a.by-b.by) })
	n := 0
	for _, c := range all {
		n += c.by
		if n > maxInFlight {
			return []string{fmt.Sprintf("more than %d jobs were in flight at %v", maxInFlight, c.at)}
		}
	}
	return nil
}

// checkCounters compares the group's counters with the clients' records, once all jobs are done or dead.
func (q *Queue) checkCounters(info map[string]any, deadLetters int) []string {
	minAcked, maxAcked := 0, 0 // lowest and highest possible number of acknowledged jobs
	for _, j := range q.jobs {
		if !j.finished.IsZero() {
			minAcked++
		}
		if !j.finished.IsZero() || j.unsure {
			maxAcked++
			if j.twice {
				maxAcked++
			}
		}
	}
	counter := func(name string) int { n, _ := info[name].(int64); return int(n) }
	acked, dead := counter("acked"), counter("dead")
	if acked < minAcked || acked > maxAcked || dead != deadLetters || counter("deliveries")-counter("redeliveries") != acked+dead ||
		counter("pending")+counter("in-flight")+counter("lag") != 0 {
		return []string{fmt.Sprintf("%d to %d jobs are finished and %d are dead, but XQ.INFO says %v", minAcked, maxAcked, deadLetters, info)}
	}
	return nil
}
