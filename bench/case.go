//go:build linux

package main

import (
	"fmt"
	"slices"
	"time"
)

// metric is a quantity that a case measures.
type metric struct {
	name  string // "" in a case with one metric
	unit  string
	lower bool // lower is better
	// goal is the minimum ratio of Millrace to a baseline server, or 0 if there is no goal. A higher ratio is always better; see
	// result.ratio.
	goal float64
	// goals overrides goal for individual baseline servers.
	goals map[kind]float64
	// minimum is an absolute lower bound for Millrace's value, or 0 if there is no such bound.
	minimum float64
	// limit is an absolute upper bound for Millrace's value, or 0 if there is no such bound.
	limit float64
	// zero requires Millrace's value to be 0.
	zero bool
}

// job is one round of a case on one server.
type job struct {
	*server
	bench *bench
	round int
	key   string // key of the stream that this round uses
	// spread distributes client connections round-robin over all nodes of a cluster.
	spread bool
}

// scaled returns n multiplied by the -scale flag.
func (j *job) scaled(n int) int { return max(1, int(float64(n)*j.bench.scale)) }

// scaledDuration returns d, or less if -scale is so small that the run is only a smoke test.
func (j *job) scaledDuration(d time.Duration) time.Duration {
	return min(d, time.Duration(4*j.bench.scale*float64(d)))
}

// testCase is a workload that is measured on Millrace and on its peers, the baseline servers that Millrace is compared with.
type testCase struct {
	name  string
	title string
	mode  fsync
	// partitions is the number of partitions of the Millrace under test. 0 means one partition.
	partitions int
	// flags holds extra command-line arguments of a standalone Millrace. Such a case has no peers.
	flags []string
	// syncDelay is added to each sync of a standalone server.
	syncDelay time.Duration
	// nodes is the cluster size for each server, or 0 for a standalone node.
	nodes int
	// tls makes the servers also accept TLS clients.
	tls bool
	// api makes the servers also accept API clients.
	api     bool
	peers   []kind
	metrics []metric
	// setup, if not nil, runs once on each server before the rounds.
	setup func(*job) error
	// measure runs one round and returns a value for each metric. On a peer, it may omit the last metrics.
	measure func(*job) ([]float64, error)
	// fresh makes the case start a new server for each round.
	fresh bool
	// rounds caps the number of rounds of a slow case. 0 means no cap.
	rounds int
	// table is the heading of the table in which -case repeats the medians, or "" for none.
	table string
}

// result holds the measurements of a case.
type result struct {
	*testCase
	values map[kind][][]float64 // indexed by metric, then round
}

// median returns the median of a metric on a server.
func (r *result) median(k kind, metric int) float64 { return median(r.values[k][metric]) }

// ratio returns the ratio of Millrace to a peer for a metric. Higher is better.
func (r *result) ratio(peer kind, metric int) float64 {
	return r.metrics[metric].ratio(r.median(millrace, metric), r.median(peer, metric))
}

func (m *metric) ratio(ours, theirs float64) float64 {
	if m.lower {
		ours, theirs = theirs, ours
	}
	if theirs == 0 {
		return 0
	}
	return ours / theirs
}

// met reports whether the goals of a metric were reached. known is false when the metric has no
// goal, or there was no peer to compare with.
func (r *result) met(metric int) (met, known bool) {
	m := r.metrics[metric]
	if m.zero {
		return r.median(millrace, metric) == 0, true
	}
	if m.limit > 0 && (m.goal == 0 || r.median(millrace, metric) > m.limit) {
		return r.median(millrace, metric) <= m.limit, true
	}
	if m.minimum > 0 {
		return r.median(millrace, metric) >= m.minimum, true
	}
	met = true
	for k := range r.values {
		if reached, asked := r.metAgainst(metric, k); asked {
			met, known = met && reached, true
		}
	}
	return met && known, known
}

// metAgainst reports whether a metric reached its goal against one baseline server. known is false if there is no goal or no
// measurement.
func (r *result) metAgainst(metric int, peer kind) (met, known bool) {
	m := &r.metrics[metric]
	if m.goal == 0 && m.limit > 0 || m.minimum > 0 || m.zero {
		return r.met(metric)
	}
	goal := m.against(peer)
	if goal == 0 || peer == millrace || r.values[peer] == nil {
		return false, false
	}
	return r.ratio(peer, metric) >= goal && (m.limit == 0 || r.median(millrace, metric) <= m.limit), true
}

// against returns the minimum ratio that Millrace must reach against the given baseline server.
func (m *metric) against(peer kind) float64 {
	if peer == bare {
		return 0 // it shows the limit of the machine
	}
	if goal, ok := m.goals[peer]; ok {
		return goal
	}
	return m.goal
}

func median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	if n%2 == 1 {
		return sorted[n/2]
	}
	return (sorted[n/2-1] + sorted[n/2]) / 2
}

// runCase runs a case. Rounds alternate between the servers, and Millrace runs first in one round and last in the next.
func (b *bench) runCase(c *testCase) (*result, error) {
	r := &result{testCase: c, values: make(map[kind][][]float64)}
	kinds := b.installed(append([]kind{millrace}, c.peers...))
	running := make(map[kind]*job)
	defer b.stopRabbitMQ()
	defer func() {
		for _, j := range running {
			if c.nodes == 0 { // a cluster is kept for the next case
				j.stop()
			}
		}
	}()
	for _, k := range kinds {
		r.values[k] = make([][]float64, len(c.metrics))
	}
	rounds := b.rounds
	if c.rounds > 0 {
		rounds = min(rounds, c.rounds)
	}
	for round := range rounds {
		if round%2 == 1 {
			slices.Reverse(kinds)
		}
		for _, k := range kinds {
			values, err := b.runRound(c, k, round, running)
			if err != nil {
				return nil, fmt.Errorf("%s on %s, round %d: %w", c.name, k, round, err)
			}
			for i, f := range values {
				r.values[k][i] = append(r.values[k][i], f)
			}
			b.progress(c, k, round, values)
		}
		if round%2 == 1 {
			slices.Reverse(kinds)
		}
	}
	return r, nil
}

// minRound is the shortest time for which a round repeats its workload.
const minRound = 5 * time.Second

// runRound returns the medians of a round's repetitions. A short first repetition of a case is the
// warm-up, and does not count. A case with a cap on its rounds is slow, and runs once in each.
func (b *bench) runRound(c *testCase, k kind, round int, running map[kind]*job) ([]float64, error) {
	least := (&job{bench: b}).scaledDuration(minRound)
	repetitions := make([][]float64, len(c.metrics))
	for repetition, began := 0, time.Now(); len(repetitions[0]) == 0 || time.Since(began) < least; repetition++ {
		values, err := b.runOnce(c, k, round+repetition*(b.rounds|1), running) // odd steps, as some cases alternate by it
		if err != nil || c.rounds > 0 {
			return values, err
		}

		if round == 0 && repetition == 0 && time.Since(began) < least {
			began = time.Now()
			continue
		}
		repetitions = repetitions[:len(values)]
		for i, v := range values {
			repetitions[i] = append(repetitions[i], v)
		}
	}

	medians := make([]float64, len(repetitions))
	for i := range medians {
		medians[i] = median(repetitions[i])
	}
	return medians, nil
}

// runOnce runs the workload of a case. No two runs on one server have the same round.
func (b *bench) runOnce(c *testCase, k kind, round int, running map[kind]*job) ([]float64, error) {
	j := running[k]
	if j == nil {
		s, err := b.serve(k, c)
		if err != nil {
			return nil, err
		}
		j = &job{server: s, bench: b}
		running[k] = j
		if c.setup != nil {
			if err := c.setup(j); err != nil {
				return nil, err
			}
		}
	}
	j.round, j.key = round, fmt.Sprintf("bench:%d", round)
	values, err := c.measure(j)
	if err != nil {
		return nil, err
	}
	if err := j.verifyAllSynced(c.mode); err != nil {
		return nil, err
	}
	if c.fresh {
		j.stop()
		if c.nodes > 0 {
			b.stopClusters()
		}
		delete(running, k)
		return values, nil
	}
	return values, j.deleteKey(j.key)
}

// serve starts the server for a case, or returns the running cluster.
func (b *bench) serve(k kind, c *testCase) (*server, error) {
	switch {
	case k == postgres:
		return b.startPostgres()
	case c.nodes > 0:
		return b.cluster(k, c.mode, c.nodes)
	case c.tls:
		return b.startTLS(k, c)
	case c.api:
		return b.startAPI(k, c)
	case c.syncDelay > 0:
		return b.startOnSlowDisk(k, c)
	}
	return b.start(k, c.mode, c.partitions, c.flags...)
}

// verifyAllSynced calls verifySynced for every node of a cluster, although an acknowledgement requires only a majority.
func (j *job) verifyAllSynced(mode fsync) error {
	if j.members == nil {
		return j.verifySynced(mode)
	}
	for _, s := range j.members {
		if err := j.at(s).verifySynced(mode); err != nil {
			return err
		}
	}
	return nil
}

// verifySynced checks Millrace's log counters. In mode always, each write must be synced before any of it is acknowledged, so there
// must be as many syncs as writes.
func (j *job) verifySynced(mode fsync) error {
	if !slices.Contains([]kind{millrace, millraceOnePartition, redisPort}, j.kind) || mode != always {
		return nil
	}
	writes, err := j.info("log_writes")
	if err != nil {
		return err
	}
	syncs, err := j.info("log_syncs")
	if err != nil {
		return err
	}
	if syncs < writes {
		return fmt.Errorf("%d writes to the log and only %d syncs", writes, syncs)
	}
	return nil
}
