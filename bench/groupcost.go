//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"time"
)

// groupCostCases measure what each further partition costs in a cluster of three nodes.
func groupCostCases() (all []*testCase) {
	for _, c := range []struct {
		partitions      int
		goal, pipelined float64
	}{{8, 0.7, 0.75}, {32, 0.5, 0.55}} {
		all = append(all, &testCase{
			name: fmt.Sprint("spread/partitions/", c.partitions), mode: always,
			title:   fmt.Sprintf("3 nodes: XADD to 1,000 streams through each node in turn, %d partitions / 1 partition", c.partitions),
			metrics: []metric{{name: "depth 1", unit: "x", minimum: c.goal}, {name: "depth 16", unit: "x", minimum: c.pipelined}},
			measure: func(j *job) ([]float64, error) {
				one, err := withCluster(j, 3, 1, (*spread).rates)
				many, failed := withCluster(j, 3, c.partitions, (*spread).rates)
				return ratios(many, one), errors.Join(err, failed)
			},
		})
	}
	for _, c := range []struct {
		partitions int
		goal       float64
	}{{1, 1}, {8, 1}, {32, 1}, {256, 2}} {
		all = append(all, &testCase{
			name: fmt.Sprint("spread/idle/", c.partitions), mode: always, rounds: 3,
			title:   fmt.Sprintf("the busiest of 3 idle nodes with %d partitions", c.partitions),
			metrics: []metric{{name: "CPU", unit: "% of a core", lower: true, limit: c.goal}, {name: "open", unit: "files", lower: true}},
			measure: func(j *job) ([]float64, error) { return withCluster(j, 3, c.partitions, (*spread).idle) },
		})
	}
	return all
}

// ratios divides each value of a by the corresponding value of b.
func ratios(a, b []float64) (quotients []float64) {
	for i := range min(len(a), len(b)) {
		quotients = append(quotients, a[i]/b[i])
	}
	return quotients
}

// rates returns the XADD rates at depths 1 and 16, each as the mean over the nodes through which the clients write.
func (s *spread) rates() (rates []float64, err error) {
	s.awaitBalancedLeaders()
	added := 0
	for _, c := range []struct{ depth, pipelines int }{{1, 10_000}, {16, 6_000}} {
		sum, n := 0.0, s.scaled(c.pipelines)*c.depth
		for _, m := range s.members {
			rate, err := s.at(m).redisBenchmark(n, 50, c.depth, "-r", "1000", "XADD", "s:__rand_int__", "*", "f", "v")
			if err != nil {
				return nil, err
			}
			sum += rate
			added += n
		}
		rates = append(rates, sum/float64(len(s.members)))
	}
	return rates, s.expectEntries(added)
}

// idle returns the CPU use in percent, and the open files, of the node that has the most.
func (s *spread) idle() ([]float64, error) {
	s.awaitBalancedLeaders()
	period := s.scaledDuration(5 * time.Second)
	used, err := s.maxCPUTime(func() error {
		time.Sleep(period)
		return nil
	})
	files, failed := s.maxOverNodes(func(m *server) (float64, error) {
		list, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", m.cmd.Process.Pid))
		return float64(len(list)), err
	})
	return []float64{100 * used / period.Seconds(), files}, errors.Join(err, failed)
}
