package replication

// Signal wakes a goroutine that has something to do. It holds one token at most, so giving one never blocks, and a goroutine
// that is busy finds it later. It is never closed.
type Signal chan struct{}

// NewSignal returns a Signal without a token.
func NewSignal() Signal { return make(Signal, 1) }

// Give gives it a token.
func (s Signal) Give() {
	select {
	case s <- struct{}{}:
	default:
	}
}
