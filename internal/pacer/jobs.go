package pacer

import "time"

// Job is a kind of background work.
type Job uint8

// The jobs. contributing/architecture.md describes them.
const (
	Snapshots Job = iota
	Backups
	SpareSegment
	PackWrites
	PackCompaction
	PackFetches
	Freeing
	Repairs
	Scrubbing
	Backlogs
	Rewriting
	Migration
	LongReads
	Packing
	Timers
	Archive
	Digests
	numJobs
)

type resource uint8

const (
	unpaced resource = iota // the job uses no share, and never rests
	disk
	apply
	numResources
)

type traits struct {
	name string
	uses resource
	// lead is how many times as many bytes as the log the job must process, or 0 if it need not keep up.
	lead uint64
	// frees is set if the job frees memory or disk space, at the latest by finishing.
	frees bool
	// logs is set if each step also costs a write of the log, which the job does not measure.
	logs bool
	// minRest is for steps whose cost appears only later, in the log's syncs. It also applies while Idle.
	minRest time.Duration
	// maxStep, unless 0, is the most that a step is charged. A longer one has waited for another resource.
	maxStep time.Duration
	// weight, unless 0, multiplies the charge of a job that also uses much CPU time.
	weight time.Duration
}

var jobs = [numJobs]traits{
	// Snapshots that are written more slowly than the log grows never catch up, and a restart must replay all of it.
	Snapshots: {name: "snapshots", uses: disk, lead: 4, frees: true},
	// A backup keeps overwritten data in memory.
	Backups:        {name: "backups", uses: disk, frees: true, maxStep: 25 * time.Millisecond, weight: 2},
	SpareSegment:   {name: "spare-segment", uses: disk, lead: 2, minRest: 20 * time.Millisecond},
	PackWrites:     {name: "pack-writes", uses: disk, frees: true},
	PackCompaction: {name: "pack-compaction", uses: disk, lead: 1, frees: true},
	PackFetches:    {name: "pack-fetches", uses: disk},
	Freeing:        {name: "freeing", uses: disk, lead: 4, frees: true, minRest: 5 * time.Millisecond},
	Repairs:        {name: "repairs"},
	Scrubbing:      {name: "scrubbing"},
	Backlogs:       {name: "backlogs", uses: apply, logs: true},
	Rewriting:      {name: "rewriting", uses: apply, lead: 1, frees: true},
	Migration:      {name: "migration", uses: apply},
	LongReads:      {name: "long-reads", uses: apply, maxStep: time.Millisecond},
	Packing:        {name: "packing"},
	Timers:         {name: "timers"},
	Archive:        {name: "archive"},
	Digests:        {name: "digests"},
}

// String returns the job's name in metrics.
func (j Job) String() string { return jobs[j].name }
