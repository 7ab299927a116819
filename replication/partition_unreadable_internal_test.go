package replication

import (
	"context"
	"testing"
)

// It may be elected, and hands the leadership over then. Clients must not come in between.
func TestHaltedLeaderIsNotReady(t *testing.T) {
	p := New(nil, Options{})
	p.term.leads.Store(true)
	p.comparison.health.Store(healthDiffers)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := p.Ready(ctx); err == nil {
		t.Error("it is ready")
	}
}
