package collector

import (
	"testing"
	"time"
)

// An alarm rings at once, and ends when there was enough for a while: one that comes and goes changes seldom.
func TestScarcityThatComesAndGoes(t *testing.T) {
	var s alarm
	now, changes := time.Now(), 0
	for second := range 3600 {
		left := int64(10)
		if second%60 < 30 || second > 3000 {
			left = 11
		}
		if s.update(left, 11, now.Add(time.Duration(second)*time.Second)) {
			changes++
			if rings := s.raised.Load(); rings != (second == 30) || !rings && second != 2999+300 {
				t.Errorf("in second %d it rings: %t", second, rings)
			}
		}
	}
	if changes != 2 {
		t.Errorf("%d changes in an hour", changes)
	}
}
