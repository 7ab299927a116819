package loadgen

import (
	"fmt"
	"sync"
	"time"
)

// Concurrently runs fn for n clients. It returns the elapsed time and the first error.
func Concurrently(n int, fn func(i int) error) (time.Duration, error) {
	var wg sync.WaitGroup
	errs := make(chan error, n)
	started := time.Now()
	for i := range n {
		wg.Go(func() {
			if err := fn(i); err != nil {
				errs <- fmt.Errorf("connection %d: %w", i, err)
			}
		})
	}
	wg.Wait()
	took := time.Since(started)
	select {
	case err := <-errs:
		return took, err
	default:
		return took, nil
	}
}
