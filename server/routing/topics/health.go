package topics

import (
	"sync"
	"time"

	"github.com/millrace-io/millrace/server/routing/topics/plan"
)

// slowAfter is how long XREADGROUP waits for the reply of a partition before it reads the other partitions.
const slowAfter = 250 * time.Millisecond

// health tracks the partitions that do not answer, so that reads neither wait for them nor flood them.
type health struct {
	mu   sync.Mutex
	slow map[plan.Partition]time.Time // when each was last probed
}

// recentlySlow reports whether any partition is slow. It ignores those that are no longer probed, which may have been merged away.
func (h *health) recentlySlow() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, probed := range h.slow {
		if time.Since(probed) < 2*downAfter {
			return true
		}
	}
	return false
}

func (h *health) isSlow(id plan.Partition) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, slow := h.slow[id]
	return slow
}

func (h *health) set(id plan.Partition, slow bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.slow == nil {
		h.slow = map[plan.Partition]time.Time{}
	}
	if _, was := h.slow[id]; slow && !was {
		h.slow[id] = time.Now().Add(-slowAfter)
	} else if !slow {
		delete(h.slow, id)
	}
}

// mayProbe reports whether a partition may get another probe.
func (h *health) mayProbe(id plan.Partition) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	last, slow := h.slow[id]
	if slow && time.Since(last) >= slowAfter {
		h.slow[id] = time.Now()
		return true
	}
	return !slow
}
