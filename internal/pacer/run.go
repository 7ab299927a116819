package pacer

import "time"

// farBehind is the backlog from which short steps do not suffice, even without rests.
const farBehind = 4 << 20

// Run is one execution of a job, such as the writing of a snapshot. Its zero value never rests.
// It is not safe for concurrent use.
type Run struct {
	pacer  *Pacer
	job    Job
	logged uint64 // the log's bytes at the start
	done   uint64
}

// Begin starts a run.
func (p *Pacer) Begin(job Job) Run { return Run{pacer: p, job: job, logged: p.readLog().Bytes} }

// Step is like Pacer.Step for a step of that many bytes. A run that is behind the log does not rest.
func (r *Run) Step(took time.Duration, bytes int64) time.Duration {
	r.done += uint64(bytes)
	if r.backlog() > 0 {
		r.Count(took)
		return 0
	}
	return r.pacer.Step(r.job, took)
}

// Count is like Pacer.Count.
func (r *Run) Count(took time.Duration) { r.pacer.Count(r.job, took) }

// NeedsLongSteps reports whether the job is hurried, or the run is far behind the log.
func (r *Run) NeedsLongSteps() bool { return r.pacer.isHurried(r.job) || r.backlog() > farBehind }

func (r *Run) backlog() uint64 {
	due := jobs[r.job].lead * (r.pacer.readLog().Bytes - r.logged)
	return due - min(r.done, due)
}
