package commands_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
)

// expect runs lines of the form "command => part of the reply".
func (m *queueMachine) expect(t *testing.T, lines string) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		command, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		if got := runLine(t, m, command); !strings.Contains(got, want) || want == "" && strings.HasPrefix(got, "-") {
			t.Fatalf("%s\n got %s\nwant %s", command, got, want)
		}
	}
}

func TestRulesWithoutAReader(t *testing.T) {
	for name, lines := range map[string]string{
		"skipped entries count as acknowledged, but not during a pause": `
			XQ.SET jobs MAXLEN 0 ACKED
			XQ.SET jobs GROUP g FILTER k a
			XQ.PAUSE jobs g 2000
			XADD jobs * k b
			~
			XLEN jobs => 1
			~
			XLEN jobs => 0
			XQ.INFO jobs => "skipped", 1,`,
		"groups that skip together stop at their own matches": `
			XGROUP CREATE jobs h 0
			XGROUP CREATE jobs i 0
			XQ.SET jobs GROUP g FILTER k a
			XQ.SET jobs GROUP h FILTER k b
			XQ.SET jobs GROUP i FILTER k c
			XADD jobs 1 k b
			XADD jobs 2 k a
			XADD jobs 3 k x
			~
			XQ.INFO jobs h => "skipped", 0,
			XQ.INFO jobs g => "skipped", 1,
			XINFO GROUPS jobs => "3-0", "entries-read", 3, "lag", 0
			R c => 2-0`,
		"a pause does not count toward GROUPIDLE": `
			XQ.SET jobs GROUP g GROUPIDLE 60000
			XQ.PAUSE jobs g
			PASS 100000
			XQ.RESUME jobs g
			PASS 0
			PASS 59000
			XQ.INFO jobs g => "paused", 0
			PASS 2000
			XQ.INFO jobs g => NOGROUP`,
		"LASTID repeats no entry": `
			XQ.SET jobs GROUP g ACKWAIT 1000 PRIORITYBY k
			XADD jobs 1 k 0
			XADD jobs 2 k 1
			R c => 2-0
			XACK jobs g 2
			XCLAIM jobs g c 0 9 LASTID 1
			R c => 1-0
			R c => nil`,
		"a dead letter stays if the filter would skip its new entry": `
			XQ.SET jobs GROUP g ACKWAIT 1000 DEADLETTER 5 {jobs}.dead EXPIRE 1
			XADD jobs 1 k a
			~
			XDEL jobs 1
			XQ.ALTER jobs GROUP g FILTER k b
			XQ.REDRIVE {jobs}.dead jobs g - + => ["0-0", 0]
			XLEN {jobs}.dead => 1`,
		"a trim empties the sub-queues": `
			XQ.SET jobs GROUP g ACKWAIT 1000 FAIRBY k
			XADD jobs 1 k a
			XADD jobs 2 k a
			XADD jobs 3 k a
			~
			XTRIM jobs MAXLEN 2
			XDEL jobs 3
			XQ.INFO jobs => "lag", 1,
			~
			XINFO GROUPS jobs => "last-delivered-id", "1-0"`,
		"an expired entry waits for its dead-letter stream": `
			XQ.SET jobs GROUP g ACKWAIT 1000 DEADLETTER 5 {jobs}.dead EXPIRE 1
			SET {jobs}.dead text
			XADD jobs 1 k a
			~
			XQ.INFO jobs => "pending", 0,
			DEL {jobs}.dead
			PASS 11000
			XRANGE {jobs}.dead - + => "expired"`,
		"a redriven entry with a new ID does not expire": `
			XQ.SET jobs GROUP g ACKWAIT 1000 DEADLETTER 5 {jobs}.dead EXPIRE 1
			XADD jobs 1 k a
			~
			XDEL jobs 1
			XQ.REDRIVE {jobs}.dead jobs g - +
			XADD jobs * k b
			~
			XLEN {jobs}.dead => 1
			XREADGROUP GROUP g c STREAMS jobs > => ["k", "a"]]]`,
	} {
		t.Run(name, func(t *testing.T) {
			m := &queueMachine{applier: newApplier()}
			m.expect(t, "XGROUP CREATE jobs g 0 MKSTREAM"+lines)
		})
	}
}

func TestFilteredGroupsShareOneLogEntry(t *testing.T) {
	a := newApplier()
	for _, group := range strings.Split("abcdefghij", "") {
		a.do("XGROUP", "CREATE", "s", group, "0", "MKSTREAM")
		a.do("XQ.SET", "s", "GROUP", group, "FILTER", "k", group)
	}
	runMaintenance(a)
	entries := 0
	for range 100 {
		a.do("XADD", "s", "*", "k", "a")
		a.now += 10
		entries += runMaintenance(a)
	}
	if wakes := a.machine.Wakes(a.request("XADD", "s", "*", "k", "a"), nil); entries != 2 || a.machine.NextMaintenance() != 0 || len(wakes) != 2 {
		t.Errorf("%d log entries in a second, the next at %d; an XADD wakes %v", entries, a.machine.NextMaintenance(), wakes)
	}
}

func TestOrderSurvivesTheUpgradeToRules(t *testing.T) {
	m := &queueMachine{applier: applierAt(3)}
	m.expect(t, `
		XGROUP CREATE jobs g 0 MKSTREAM
		XQ.SET jobs GROUP g ACKWAIT 1000 ORDERBY k
		XADD jobs 1 k a
		XADD jobs 2 k a
		XADD jobs 3 k a
		XREADGROUP GROUP g c STREAMS jobs >
		XACK jobs g 1
		EVAL return(redis.call('XQ.SET','jobs','GROUP','g','FILTER','k','a')) 0 => syntax error`)
	m.machine.AtLevel(4)
	m.expect(t, `
		R c => 2-0
		R c => nil
		XACK jobs g 2
		COPY jobs copy
		R c => 3-0
		EVAL return(redis.call('RESTORE','jobs',0,redis.call('DUMP','copy'),'REPLACE')) 0 => OK
		R c => 3-0`)
}

func TestMaintenanceLoadsColdEntriesBeforeItIsLogged(t *testing.T) {
	a := newApplier().packing(1, 2)
	for range 60 {
		a.do("XADD", "s", "*", "k", "b")
	}
	a.do("XGROUP", "CREATE", "s", "g", "0")
	a.do("XQ.SET", "s", "GROUP", "g", "FILTER", "k", "a")
	r := commands.Request{Args: a.machine.Maintenance(a.now)}
	if a.machine.Missing(r, a.now) == nil {
		t.Fatal("no pack is missing")
	}
	r.Args[1] = slices.Concat(r.Args[1], []byte(",unreadable=1")) // as after a failed load
	loads := a.packer.Loads
	if err := a.machine.ApplyInternal(r, 0); err != nil || a.packer.Loads != loads || a.machine.NextMaintenance() <= a.now {
		t.Errorf("%d loads, the next maintenance at %d: %v", a.packer.Loads-loads, a.machine.NextMaintenance(), err)
	}
}

// Measures sorting, delivering and acknowledging one job of a backlog with 1,000 values, as bench's
// cases rules/fairby and rules/orderby do, but without the network and the log.
func BenchmarkRules(b *testing.B) {
	for _, rule := range []string{"", "FAIRBY k", "ORDERBY k"} {
		b.Run("rule="+rule, func(b *testing.B) {
			a := newApplier()
			for range b.N {
				a.do("XADD", "s", "*", "k", fmt.Sprint("order.", rand.IntN(1000), ".paid"), "f", strings.Repeat("x", 100))
				a.now += int64(rand.IntN(300) / 299)
			}
			a.do("XGROUP", "CREATE", "s", "g", "0")
			a.do(strings.Fields("XQ.SET s GROUP g ACKWAIT 600000 " + rule)...)
			var acks [8][]string
			b.ResetTimer()
			for i, left := 0, b.N; left > 0; i = (i + 1) % len(acks) {
				a.do(append([]string{"XACK", "s", "g", "0"}, acks[i]...)...)
				left -= len(acks[i])
				acks[i] = acks[i][:0]
				for entry := range strings.SplitSeq(a.do("XREADGROUP", "GROUP", "g", fmt.Sprint(i), "COUNT", "100", "STREAMS", "s", ">"), "\r\n*4\r\n") {
					if id := entry[strings.LastIndexByte(entry, '\n')+1:]; strings.Contains(id, "-") {
						acks[i] = append(acks[i], id)
					}
				}
			}
		})
	}
}
