package main

import "testing"

func TestOnlyAnIdleMachineGetsStrict(t *testing.T) {
	const before = "cpu  100 0 100 1000 0 0 0 0 0 0\ncpu0 1 2 3 4\n"
	for _, test := range []struct {
		name, before, after string
		idle                bool
	}{
		{"idle", before, "cpu  105 0 105 1190 0 0 0 0 0 0\n", true},
		{"one of two CPUs is busy", before, "cpu  200 0 100 1100 0 0 0 0 0 0\n", false},
		{"the disk is busy", before, "cpu  100 0 100 1100 100 0 0 0 0 0\n", false},
		{"the hypervisor takes the CPUs", before, "cpu  100 0 100 1100 0 0 0 100 0 0\n", false},
		{"no /proc/stat", "", "", false},
	} {
		if got := idleBetween(test.before, test.after); got != test.idle {
			t.Errorf("%s: idle is %v", test.name, got)
		}
	}
}
