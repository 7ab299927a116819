package commands_test

import (
	"fmt"
	"strings"
	"testing"
)

// Consumers and groups that were idle for too long are deleted, but not consumers with pending entries. An outage does not count.
func TestIdleConsumersAndGroupsAreDeleted(t *testing.T) {
	a := newApplier()
	a.do("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	a.do("XGROUP", "CREATE", "s", "kept", "0")
	a.do("XADD", "s", "*", "f", "v")
	a.do("XREADGROUP", "GROUP", "g", "busy", "STREAMS", "s", ">")
	a.do("XGROUP", "CREATECONSUMER", "s", "g", "free")
	a.do("XGROUP", "CREATECONSUMER", "s", "kept", "free")
	if reply := a.do("XQ.SET", "s", "GROUP", "g", "CONSUMERIDLE", "60000", "GROUPIDLE", "200000"); reply != "+OK\r\n" {
		t.Fatal(reply)
	}
	pass := func(ms int64, consumers, groups int) {
		t.Helper()
		a.now += ms
		runMaintenance(a)
		if got := strings.Count(a.do("XINFO", "STREAM", "s", "FULL"), "seen-time"); got != consumers {
			t.Errorf("after %d ms: %d consumers, want %d", ms, got, consumers)
		}
		if got := strings.Count(a.do("XINFO", "GROUPS", "s"), "entries-read"); got != groups {
			t.Errorf("after %d ms: %d groups, want %d", ms, got, groups)
		}
	}
	pass(59_000, 3, 2)
	a.now += 100_000
	a.machine.SetTenure(a.now, false) // there was no leader
	pass(59_000, 3, 2)
	pass(1_000, 2, 2)
	pass(130_000, 2, 2)
	pass(10_000, 1, 1)
	if n := runMaintenance(a); n > 0 || a.machine.NextMaintenance() != 0 {
		t.Errorf("%d entries, and more to do at %d", n, a.machine.NextMaintenance())
	}
}

// An idle group is deleted on time, even if entries were added in the meantime to a stream with a retention policy, and even if
// another group has a longer timeout.
func TestIdleGroupOfBusyStreamIsDeleted(t *testing.T) {
	a := newApplier()
	a.do("XQ.SET", "s", "MAXLEN", "5")
	a.do("XGROUP", "CREATE", "s", "g", "0")
	a.do("XGROUP", "CREATE", "s", "h", "0")
	a.do("XQ.SET", "s", "GROUP", "g", "GROUPIDLE", "60000")
	a.do("XQ.SET", "s", "GROUP", "h", "GROUPIDLE", "600000")
	runMaintenance(a)
	a.do("XADD", "s", "*", "f", "v")
	a.now += 60_000
	runMaintenance(a)
	if got := a.do("XINFO", "GROUPS", "s"); strings.Count(got, "entries-read") != 1 {
		t.Errorf("groups %q", got)
	}
}

// Each check scans all consumers, so one check deletes all consumers that are due within a second.
func TestIdleConsumersAreDeletedTogether(t *testing.T) {
	a := newApplier()
	a.do("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	a.do("XQ.SET", "s", "GROUP", "g", "CONSUMERIDLE", "60000")
	for i := range 100 {
		a.do("XGROUP", "CREATECONSUMER", "s", "g", fmt.Sprint(i))
		a.now++
	}
	a.now += 59_800
	lookups := 0
	for range 1200 {
		a.now++
		lookups += runMaintenance(a)
	}
	if left := strings.Count(a.do("XINFO", "CONSUMERS", "s", "g"), "inactive"); lookups > 3 || left > 0 {
		t.Errorf("%d looks, and %d consumers are left", lookups, left)
	}
}

// Idle time before CONSUMERIDLE was set counts, so an idle consumer is deleted after the configured time, not after twice that time.
func TestSilenceBeforeTheSettingCounts(t *testing.T) {
	a := newApplier()
	a.do("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	a.do("XGROUP", "CREATECONSUMER", "s", "g", "c")
	a.now += 50_000
	a.do("XQ.SET", "s", "GROUP", "g", "CONSUMERIDLE", "60000")
	for _, consumers := range []int{1, 0} {
		runMaintenance(a)
		if got := strings.Count(a.do("XINFO", "CONSUMERS", "s", "g"), "inactive"); got != consumers {
			t.Errorf("%d consumers, want %d", got, consumers)
		}
		a.now += 10_000
	}
}

// A group that was restored from an old dump gets its full GROUPIDLE time.
func TestRestoredGroupIsNotIdle(t *testing.T) {
	a := newApplier()
	a.do("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	a.do("XQ.SET", "s", "GROUP", "g", "GROUPIDLE", "60000")
	_, dump, _ := strings.Cut(a.do("DUMP", "s"), "\r\n")
	a.now += 3_600_000
	a.do("RESTORE", "restored", "0", strings.TrimSuffix(dump, "\r\n"))
	for _, row := range []struct {
		pass   int64
		groups int
	}{{59_000, 1}, {1_000, 0}} {
		a.now += row.pass
		runMaintenance(a)
		if got := strings.Count(a.do("XINFO", "GROUPS", "restored"), "entries-read"); got != row.groups {
			t.Errorf("after %d ms: %d groups, want %d", row.pass, got, row.groups)
		}
	}
}

// A consumer that was idle for longer than CONSUMERIDLE is deleted soon after its last pending entry is removed, by any command.
func TestIdleConsumerIsDeletedAfterItsLastEntry(t *testing.T) {
	for _, line := range []string{
		"XACK s g 1-0", "XACKDEL s g IDS 1 1-0", "XDELEX s DELREF IDS 1 1-0", "XTRIM s MAXLEN 0 DELREF", "XADD s MAXLEN 1 DELREF * f v",
		"XCLAIM s g other 0 1-0", "XAUTOCLAIM s g other 0 0", "XREADGROUP GROUP g other CLAIM 0 STREAMS s >", "XNACK s g FAIL IDS 1 1-0",
		"EVAL redis.call('XACK',KEYS[1],'g','1-0')return(redis.call('PING')) 1 s", "XQ.SET s MAXAGE 1",
	} {
		t.Run(line, func(t *testing.T) {
			a := newApplier()
			a.do("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
			a.do("XADD", "s", "1-0", "f", "v")
			a.do("XREADGROUP", "GROUP", "g", "away", "STREAMS", "s", ">")
			a.do("XQ.SET", "s", "GROUP", "g", "CONSUMERIDLE", "60000")
			a.now += 61_000
			runMaintenance(a)
			if !strings.Contains(a.do("XINFO", "CONSUMERS", "s", "g"), "away") {
				t.Fatal("the consumer is gone, with its entry")
			}
			if reply := a.do(strings.Fields(line)...); strings.HasPrefix(reply, "-") {
				t.Fatal(reply)
			}
			runMaintenance(a)
			a.now += 1000
			runMaintenance(a)
			if got := a.do("XINFO", "CONSUMERS", "s", "g"); strings.Contains(got, "away") {
				t.Errorf("the consumer is still there: %q", got)
			}
		})
	}
}

// With the longest times that XQ.SET accepts nothing is ever deleted.
func TestLongestIdleTimesNeverEnd(t *testing.T) {
	a := newApplier()
	a.do("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	a.do("XGROUP", "CREATECONSUMER", "s", "g", "away")
	a.do("XQ.SET", "s", "GROUP", "g", "CONSUMERIDLE", "9223372036854775807", "GROUPIDLE", "9223372036854775807")
	for range 3 {
		a.now += 3_600_000
		if n := runMaintenance(a); n > 1 {
			t.Errorf("%d looks", n)
		}
	}
	if got := a.do("XINFO", "CONSUMERS", "s", "g"); !strings.Contains(got, "away") {
		t.Errorf("the consumer is gone: %q", got)
	}
}
