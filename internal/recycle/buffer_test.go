package recycle

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLargeBufferIsKeptOnlyWhileItIsNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var k Buffer
		large := make([]byte, 2*alwaysKept)
		for _, step := range []struct {
			name  string
			after time.Duration
			last  []byte
			kept  bool
		}{
			{"a large message", 0, large, true},
			{"a short one soon after it", keptFor, large[:1], true},
			{"a short one later", keptFor, large[:1], false},
			{"a small buffer", time.Hour, make([]byte, 1, alwaysKept), true},
			{"a huge message", 0, make([]byte, maxKept+1), false},
		} {
			time.Sleep(step.after)
			if got := k.Keep(step.last); len(got) > 0 || (got != nil) != step.kept {
				t.Errorf("%s: got %d of %d bytes, want kept: %t", step.name, len(got), cap(got), step.kept)
			}
		}
	})
}
