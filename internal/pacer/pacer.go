package pacer

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
)

const (
	// A step occupies its resource for this many times its duration, so its share is the inverse.
	applyStretch                   = 4
	minDiskStretch, maxDiskStretch = 2, 8

	maxRest = time.Second
	// collectEvery is the shortest time between two garbage collections that are forced to free files.
	collectEvery = 10 * time.Second
)

// Pacer is safe for concurrent use.
type Pacer struct {
	now     func() time.Time
	started time.Time
	freeing syncx.Mutex

	writes  atomic.Uint64
	wroteAt atomic.Int64 // since started; 0 before the first write
	idleAt  atomic.Int64 // since started
	log     atomic.Pointer[func() Log]
	scarce  atomic.Pointer[func() bool]
	hurried [numJobs]atomic.Int32
	worked  [numJobs]atomic.Int64
	rested  [numJobs]atomic.Int64

	mu        sync.Mutex // guards the fields below
	free      [numResources]time.Time
	traffic   traffic
	syncs     syncs
	collected time.Time
}

// New returns a pacer that reads a clock.
func New(now func() time.Time) *Pacer {
	p := &Pacer{now: now, started: now(), freeing: syncx.NewMutex()}
	p.syncs.stretch = minDiskStretch
	return p
}

// WatchScarcity sets the function that reports whether memory or disk space is scarce. It must not block.
func (p *Pacer) WatchScarcity(scarce func() bool) { p.scarce.Store(&scarce) }

func (p *Pacer) isScarce() bool {
	scarce := p.scarce.Load()
	return scarce != nil && (*scarce)()
}

// Hurry lets a job run without rests, and in long steps, until end is called. Calls may overlap.
func (p *Pacer) Hurry(job Job) (end func()) {
	if p == nil {
		return func() {}
	}
	p.hurried[job].Add(1)
	return func() { p.hurried[job].Add(-1) }
}

func (p *Pacer) isHurried(job Job) bool { return p != nil && p.hurried[job].Load() > 0 }

// mayRest reports whether a job takes its turn with the others.
func (p *Pacer) mayRest(job Job) bool {
	if p == nil || jobs[job].uses == unpaced || p.isHurried(job) {
		return false
	}
	return !jobs[job].frees || !p.isScarce()
}

// Count records work that no rest can follow, such as the last step of a job.
func (p *Pacer) Count(job Job, took time.Duration) {
	if p != nil {
		p.worked[job].Add(int64(took))
	}
}

// Step records a step that has just ended, and returns how long the job must rest.
func (p *Pacer) Step(job Job, took time.Duration) time.Duration {
	p.Count(job, took)
	if !p.mayRest(job) {
		return 0
	}
	rest := max(p.charge(&jobs[job], took), jobs[job].minRest)
	if took > 0 { // otherwise the job has only asked
		p.rested[job].Add(int64(rest))
	}
	return rest
}

// charge books a step on its resource, and returns the time until the resource is free again.
func (p *Pacer) charge(job *traits, took time.Duration) time.Duration {
	now, log := p.now(), p.readLog()
	// A client's first write is counted only after its sync, which the disk must have time for.
	if awaited := job.uses == disk && log.Pending > 0; p.isIdle(now) && !awaited {
		return 0
	}
	if job.maxStep > 0 {
		took = min(took, job.maxStep)
	}
	if job.logs && took > 0 && log.Writes > 0 {
		took += log.Took / time.Duration(log.Writes)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	stretch := time.Duration(applyStretch)
	if job.uses == disk {
		stretch = p.syncs.observe(log, now) * max(job.weight, 1)
	}
	owed := max(p.free[job.uses].Sub(now), -took)
	rest := min(owed+stretch*took, maxRest)
	p.free[job.uses] = now.Add(rest)
	return rest
}

// FreeInTurn calls free, a step that frees the blocks of a file, after those that were queued before.
func (p *Pacer) FreeInTurn(free func()) {
	p.freeing.Lock()
	defer p.freeing.Unlock()
	free()
}

// MayCollect reports whether the caller may now force a garbage collection, to find files that are unreachable.
func (p *Pacer) MayCollect() bool {
	if !p.mayRest(Freeing) {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.now()
	due := p.collected.IsZero() || now.Sub(p.collected) >= collectEvery
	if due {
		p.collected = now
	}
	return due
}

// Usage is the total time of a job's steps, and of its rests.
type Usage struct {
	Job            Job
	Worked, Rested time.Duration
}

// Usage returns that of each job.
func (p *Pacer) Usage() (all []Usage) {
	for job := range numJobs {
		all = append(all, Usage{job, time.Duration(p.worked[job].Load()), time.Duration(p.rested[job].Load())})
	}
	return all
}
