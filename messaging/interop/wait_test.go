package interop

import (
	"testing"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

// next returns the next value from c. It has a timeout, because a test that hangs would leave its servers running.
func next[T any](t *testing.T, c <-chan T) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(30 * time.Second):
		t.Fatal("waited in vain")
		panic("unreachable")
	}
}

// receiveSome returns the next messages, at least one.
func receiveSome(t *testing.T, s messaging.Source) []*messaging.Delivery {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); ; {
		ds, err := s.Receive(t.Context(), 100)
		if err != nil || time.Now().After(deadline) {
			t.Fatalf("messages are missing: %v", err)
		}
		if len(ds) > 0 {
			return ds
		}
	}
}

// receive returns the next n messages.
func receive(t *testing.T, s messaging.Source, n int) (out []*messaging.Delivery) {
	t.Helper()
	for len(out) < n {
		out = append(out, receiveSome(t, s)...)
	}
	if len(out) > n {
		t.Errorf("%d messages too many", len(out)-n)
	}
	return out
}
