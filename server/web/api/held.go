package api

import (
	"maps"
	"slices"
	"sync"

	corestreams "github.com/millrace-io/millrace/streams"
)

// heldEntries are the entries that a Consume call has delivered, and that its client has not reported yet.
type heldEntries struct {
	freed chan struct{} // signaled by forget

	mu         sync.Mutex
	deliveries int            // how many entries were added
	numbers    map[string]int // the number of each entry's latest delivery
}

func newHeldEntries() *heldEntries {
	return &heldEntries{freed: make(chan struct{}, 1), numbers: map[string]int{}}
}

func (h *heldEntries) add(ids []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, id := range ids {
		h.deliveries++
		h.numbers[id] = h.deliveries
	}
}

func (h *heldEntries) count() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.numbers)
}

// latest returns the number of the latest delivery.
func (h *heldEntries) latest() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.deliveries
}

// forget removes entries, unless their latest delivery has a number above upTo: an entry can be redelivered before its release returns.
func (h *heldEntries) forget(ids []string, upTo int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, id := range ids {
		if h.numbers[id] == 0 { // clients may write 1 for 1-0
			parsed, _ := corestreams.ParseID([]byte(id), 0) // the command has accepted the ID
			id = parsed.String()
		}
		if h.numbers[id] <= upTo {
			delete(h.numbers, id)
		}
	}
	select {
	case h.freed <- struct{}{}:
	default:
	}
}

// inOrder returns the IDs in delivery order, so that an ordered queue counts a failure only for the first job.
func (h *heldEntries) inOrder() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.SortedFunc(maps.Keys(h.numbers), func(a, b string) int { return h.numbers[a] - h.numbers[b] })
}
