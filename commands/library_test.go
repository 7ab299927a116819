package commands_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// A client may repeatedly try to load libraries whose functions already exist.
func TestRefusedLibrariesTakeNoMemory(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	const size, maxCached = 64 << 10, 24 // source size, and how many libraries may be cached (each holds its source and a copy for its functions)
	a := newApplier()
	load := func(i int) string {
		return a.do("FUNCTION", "LOAD", fmt.Sprintf("#!lua name=lib%d\nredis.register_function('f', function() end) --%s", i, strings.Repeat("x", size)))
	}
	if reply := load(0); reply[0] == '-' {
		t.Fatal(reply)
	}
	before := heapBytes()
	for i := range 200 {
		if reply := load(i + 1); !strings.HasPrefix(reply, "-ERR Function f already exists") {
			t.Fatal(reply)
		}
		if i%10 > 0 {
			continue
		}
		if now := heapBytes(); now > before+2*size*maxCached {
			t.Fatalf("%d refused libraries take %d bytes", i+1, now-before)
		}
	}
}
