package logins

import (
	"strconv"
	"testing"
	"time"
)

// A client with many addresses, as is possible with IPv6, cannot evict an address that has failed often.
func TestAddressesAreBounded(t *testing.T) {
	var g Guard
	now := time.Now()
	for i := range maxUndelayed + 1 {
		if late := g.Failed("a", now); late != (i == maxUndelayed) {
			t.Errorf("failed login %d is answered late: %v", i+1, late)
		}
	}
	for i := range 3 * maxAddresses {
		g.Failed(strconv.Itoa(i), now)
	}
	if len(g.from) > maxAddresses || !g.Failed("a", now) {
		t.Errorf("%d addresses are kept, want at most %d, and those that fail often", len(g.from), maxAddresses)
	}
}
