package commands_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/resp/wire"
)

// An event without subscribers causes no allocation.
func TestEventsCostNothingWhenOff(t *testing.T) {
	for _, line := range []string{"XADD s MAXLEN 10 * f v", "INCR i"} {
		table := commandstest.Table()
		m := commands.NewMachine(table, 1, slog.New(slog.DiscardHandler))
		args := words(line)
		cmd, err := table.Find(args)
		if err != nil {
			t.Fatal(err)
		}
		var emitted any
		index, out := uint64(0), make([]byte, 0, 64)
		measure := func() float64 {
			return testing.AllocsPerRun(1000, func() {
				index++
				m.Begin(index, 1000+int64(index))
				m.Apply(commands.Request{Command: cmd, Args: args, Proto: wire.RESP2, EffectsOut: &emitted}, 0, out)
				m.Ready()
			})
		}
		m.SetInterest(commands.EventMask, commands.EventKeyevent|commands.EventStream|commands.EventString|commands.EventGeneric)
		on := measure()
		if emitted == nil {
			t.Errorf("%s: nothing was told while events were on", line)
		}
		emitted = nil
		m.SetInterest(commands.EventMask, 0)
		off := measure()
		if emitted != nil {
			t.Errorf("%s: told of %v while events were off", line, emitted)
		}
		t.Logf("%s: %.0f allocations, %.0f with events", line, off, on)
		if off > 1 || on < off+2 { // one is INCR's new value
			t.Errorf("%s: %.0f allocations without events, %.0f with", line, off, on)
		}
	}
}

// A streamed reply equals the unstreamed reply. Its last part is never empty, because that would close the connection.
func TestPartsAreTheWholeReply(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	a := newApplier()
	value := strings.Repeat("x", 1000)
	for i := range 3000 {
		a.do("XADD", "k", fmt.Sprint(i+1, "-1"), "f", value)
		a.do("XADD", "l", fmt.Sprint(i+1, "-1"), "f", value)
		a.do("SET", fmt.Sprint("key", i, value), "")
	}
	a.do("XDEL", "k", "5-1", "700-1", "2999-1")
	a.do("XTRIM", "l", "MINID", "1500")
	a.do("SET", "text", strings.Repeat("y", 3<<20))
	for _, line := range []string{
		"XRANGE k - +", "XRANGE k 3 2990 COUNT 2500", "XREVRANGE k + - COUNT 2999", "XREVRANGE k 2999 700",
		"XREAD STREAMS k missing l 1 0 0", "XREAD COUNT 2000 STREAMS k l 10 2999", "XREAD MAXCOUNT 2500 STREAMS k 0", "XREAD STREAMS l 3000",
		"KEYS *", "KEYS key1*", "GET text", "GET missing", "GETRANGE text 5 -5",
	} {
		for _, proto := range []wire.Proto{wire.RESP2, wire.RESP3} {
			r := a.request(strings.Fields(line)...)
			r.Proto = proto
			want := bytes.Clone(a.apply(r))
			var got []byte
			sent := 0
			end := a.machine.View().Read(r, a.now, func(part []byte) bool {
				if len(part) < 16<<10 || len(part) > 256<<10 {
					t.Errorf("%s: a part of %d bytes", line, len(part))
				}
				sent++
				got = append(got, part...)
				return true
			})
			got = append(got, end...)
			if !bytes.Equal(got, want) {
				t.Errorf("%s: %d bytes in parts, %d as a whole", line, len(got), len(want))
			}
			if bounded := strings.Contains(line, "MAXCOUNT"); len(want) > 1<<20 && (sent == 0) != bounded {
				t.Errorf("%s: %d bytes, of which %d parts were sent", line, len(want), sent)
			}
			if len(end) == 0 {
				t.Errorf("%s: the end is empty", line)
			}
			calls := 0
			end = a.machine.View().Read(r, a.now, func([]byte) bool { calls++; return false })
			if len(end) == 0 || calls > 1 {
				t.Errorf("%s: %d more parts for a client that is gone, %d bytes at the end", line, calls-1, len(end))
			}
		}
	}
}

// While a client reads a long reply, the memory of data that is deleted meanwhile is freed.
func TestLongReplyKeepsOnlyWhatItReads(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	const size = 64 << 20
	for _, line := range []string{"XRANGE k - +", "XREAD STREAMS k 0", "GET text"} {
		a := newApplier()
		for i := range 3000 {
			a.do("XADD", "k", fmt.Sprint(i+1, "-1"), "f", strings.Repeat("x", 1000))
		}
		a.do("SET", "text", strings.Repeat("y", 3<<20))
		a.do("SET", "other", strings.Repeat("z", size))
		a.do("DEL", "nothing") // the machine holds the arguments of the last command
		before, after := uint64(0), uint64(0)
		a.machine.View().Read(a.request(strings.Fields(line)...), a.now, func([]byte) bool {
			if before == 0 {
				before = heapBytes()
				a.do("DEL", "other")
				after = heapBytes()
			}
			return true
		})
		if after+size/2 > before {
			t.Errorf("%s: %d bytes with a key of %d, %d after it was deleted", line, before, size, after)
		}
	}
}

func heapBytes() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
