package placement

import "slices"

// passedOn is the longest chain of leader moves (A to B, B to C, and so on) that is tried to relieve an overloaded node.
const passedOn = 5

// Leaders returns a leader for each partition, given the nodes of each, so that all nodes lead about equally many. It assigns each
// partition in turn to the node that leads the fewest. If that node then has too many, one of its earlier partitions is reassigned.
func Leaders(nodes [][]uint64) []uint64 {
	leaders, leads := make([]uint64, len(nodes)), map[uint64][]int{}
	var passOn func(from uint64, fewer, steps int, seen map[uint64]bool) bool
	passOn = func(from uint64, fewer, steps int, seen map[uint64]bool) bool {
		seen[from] = true
		for i, p := range leads[from] {
			for _, to := range nodes[p] {
				if !seen[to] && (len(leads[to]) < fewer || steps > 1 && passOn(to, fewer, steps-1, seen)) {
					leaders[p], leads[from], leads[to] = to, slices.Delete(leads[from], i, i+1), append(leads[to], p)
					return true
				}
			}
		}
		return false
	}
	for p := range nodes {
		least := slices.MinFunc(nodes[p], func(a, b uint64) int { return len(leads[a]) - len(leads[b]) })
		had := len(leads[least])
		leaders[p], leads[least] = least, append(leads[least], p)
		if had > 0 {
			passOn(least, had, passedOn, map[uint64]bool{})
		}
	}
	return leaders
}
