//go:build linux

package resp

import (
	"testing"
	"time"
)

// A loop backs off from waiting for clients that send no further request.
func TestLoopGivesUpOnClientsThatDoNotComeBack(t *testing.T) {
	l, err := newLoop(&Server{}, &ownerStats{}, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer l.closeFiles()
	l.lockstep.commit = time.Millisecond
	waits := 0
	for range 1000 {
		l.lockstep.gathered = 1
		l.lockstep.submitted(true, time.Millisecond)
		before := l.lockstep.skip
		l.awaitLockstep(0)
		if l.lockstep.skip > before {
			waits++
		}
	}
	if waits < 10 || waits > 30 {
		t.Errorf("it has waited %d times of 1000, want about one in %d", waits, 1<<maxMisses)
	}
	// Once a client sends another request, the loop resumes waiting.
	l.lockstep.answered, l.lockstep.skip, l.lockstep.gathered = 1, 0, 1
	l.awaitLockstep(0)
	if l.lockstep.misses != 0 {
		t.Errorf("%d waits in vain after a client came back", l.lockstep.misses)
	}
}
