package plan

const (
	// RunLength is how many entries in a row go to one shard.
	RunLength = 64
	// Runs apply while entries arrive faster than one per runGap, beyond a burst, and for at most runsFor longer.
	// Times are in microseconds.
	runGap   = 300
	runBurst = 1024 * runGap
	runsFor  = 1_000_000
)

// Runs numbers the entries without a key for Layout.Spread. At high rates it repeats each number, so that a
// pipeline reaches few partitions, whose log entries are then large. Its zero value is valid.
type Runs struct {
	single, repeated uint64
	busyUntil        int64 // when the entries so far would end, at one per runGap
}

// Next returns the number of the next entry.
func (r *Runs) Next(now int64) uint32 {
	backlog := min(max(r.busyUntil-now, 0)+runGap, runBurst+runsFor)
	r.busyUntil = now + backlog
	if backlog > runBurst {
		r.repeated++
		return uint32((r.repeated - 1) / RunLength)
	}
	r.single++
	return uint32(r.single - 1)
}
