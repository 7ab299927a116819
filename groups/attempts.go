package groups

import (
	"slices"

	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/streams"
)

// What a job's record keeps of its failed attempts. These numbers are part of the replicated behavior.
const (
	maxAttempts     = 5
	maxAttemptBytes = 256 // of an error, and of a consumer's name
)

// Attempt is a failed attempt of a job.
type Attempt struct {
	Ended           int64 // Unix ms
	Consumer, Error string
}

func (a *Attempt) fields() []any { return []any{&a.Ended, &a.Consumer, &a.Error} }

// attemptsIn decodes the text of a detail in records.attemptsOfPending or attemptsOfFinished.
func attemptsIn(text string) (all []Attempt, ok bool) {
	d := decode.Reader{Rest: []byte(text)}
	for len(d.Rest) > 0 && !d.Failed {
		var a Attempt
		readFields(&d, a.fields())
		all = append(all, a)
	}
	return all, !d.Failed && len(all) <= maxAttempts
}

func (ds *details) attempts(id streams.ID) []Attempt {
	all, _ := attemptsIn(ds.get(id).text) // addRecords has checked a restored text
	return all
}

func (ds *details) setAttempts(id streams.ID, all []Attempt) (size int64) {
	var b []byte
	for i := range all {
		b = appendFields(b, all[i].fields())
	}
	return ds.set(detail{id: id, text: string(b)})
}

// FailedAttempts returns the latest failed attempts of a pending entry, oldest first.
func FailedAttempts(g *Group, id streams.ID) []Attempt {
	if g.records == nil {
		return nil
	}
	return g.records.attemptsOfPending.attempts(id)
}

// RecordAttempt records that the consumer of an entry in flight has reported a failure.
func RecordAttempt(g *Group, p Pending, now int64, err string) {
	g.addAttempt(p, g.attemptOf(p, now, err))
}

// RecordUnansweredAttempt is like RecordAttempt for an attempt whose end the server has just
// recorded as the job's error. Several steps of a command can notice that end; it counts once.
func RecordUnansweredAttempt(g *Group, p Pending, now int64) {
	if g.outlasts(p, now) {
		now = p.Time + g.policy.AckWait
	}
	if a := g.attemptOf(p, now, g.detailOf(p.ID).err); !slices.Contains(FailedAttempts(g, p.ID), a) {
		g.addAttempt(p, a)
	}
}

func (g *Group) attemptOf(p Pending, ended int64, err string) Attempt {
	return Attempt{ended, clip.Text(g.Name(p.Owner), maxAttemptBytes), clip.Text(err, maxAttemptBytes)}
}

func (g *Group) addAttempt(p Pending, a Attempt) {
	if p.Owner == NoOwner || !g.keepsDetails(p.ID) {
		return
	}
	all := append(FailedAttempts(g, p.ID), a)
	r := g.editRecords()
	r.added += r.attemptsOfPending.setAttempts(p.ID, all[max(len(all)-maxAttempts, 0):])
	g.changed(p.ID, p.ID)
}

// finishAttempts moves the attempts of a job to its record as a finished job.
func (r *records) finishAttempts(id streams.ID) {
	r.attemptsOfFinished.set(r.attemptsOfPending.get(id))
	r.attemptsOfPending.delete(id)
}

// dropAttempts drops the attempts of one job, preferably a finished one. It returns false if there are none.
func (g *Group) dropAttempts() bool {
	for _, ds := range []*details{&g.records.attemptsOfFinished, &g.records.attemptsOfPending} {
		if id, ok := ds.seek(streams.MinID); ok {
			ds.delete(id)
			g.changed(id, id)
			return true
		}
	}
	return false
}

func (ds *details) shiftedAttempts(by shift) (to details) {
	ds.ascend(streams.MinID, func(d *detail) bool {
		all, _ := attemptsIn(d.text)
		for i := range all {
			all[i].Ended = by.of(all[i].Ended)
		}
		to.setAttempts(d.id, all)
		return true
	})
	return to
}
