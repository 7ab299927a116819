package commands_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

func TestLimitsOfColdReplies(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	a := withPacks(66, strings.Repeat("x", 1<<20))
	t.Run("commands", func(t *testing.T) { checkColdReplies(t, a) })
	t.Run("transactions", func(t *testing.T) { checkColdTransactions(t, a) })
}

// readTooMuch reads more than 1 GiB.
var readTooMuch = "XREAD STREAMS" + strings.Repeat(" s", 16) + strings.Repeat(" 0", 16)

func checkColdReplies(t *testing.T, a *applier) {
	const pcall = "EVAL return(redis.pcall(unpack(ARGV))) 0 "
	for _, row := range []struct {
		level      uint32
		line, want string
	}{
		{5, "XRANGE s - +", "more than 64 MiB"},
		{6, "XRANGE s - +", "*66\r\n"},
		{5, "XREAD STREAMS s 0", "*64\r\n"},
		{6, "XREAD STREAMS s 0", "*66\r\n"},
		{6, "XREADGROUP GROUP g c STREAMS s >", "*64\r\n"},
		{6, "XREADGROUP GROUP g c STREAMS s >", "s\r\n*2\r\n"},
		{5, "XREADGROUP GROUP g c STREAMS s 0", "*64\r\n"},
		{6, "XREADGROUP GROUP g c STREAMS s 0", "*66\r\n"},
		{5, "XQ.RANGE s - + FILTER other x", "9-1"},
		{6, "XQ.RANGE s - + FILTER other x", "0-0"},
		{6, readTooMuch, "*64\r\n"},
		{6, pcall + readTooMuch, "not enough memory"},
	} {
		a.machine.AtLevel(row.level)
		reply := a.apply(a.request(strings.Fields(row.line)...))
		if head := fmt.Sprintf("%.60s", reply); !strings.Contains(head, row.want) {
			t.Errorf("level %d: %s: %q, want %q", row.level, row.line, head, row.want)
		}
	}
}

func (a *applier) transaction(lines string) (queued []commands.Request) {
	for line := range strings.SplitSeq(lines, ";") {
		queued = append(queued, a.request(strings.Fields(line)...))
	}
	return queued
}

func checkColdTransactions(t *testing.T, a *applier) {
	for _, row := range []struct {
		lines string
		fits  int // how often
	}{
		{"XRANGE s - +", 15},
		{"XRANGE s 11 20", 102},
		{"XREVRANGE s 20 11", 102},
		{"XREVRANGE s + - COUNT 10", 102},
		{"XREAD STREAMS missing s 0 56-1", 102},
		{"XREAD MAXCOUNT 10 STREAMS s 0", 102},
		{"XINFO STREAM s FULL", 102},
		{"DUMP s", 15},
		{"COPY s a; RENAME a b; XRANGE b - +", 15},
	} {
		for _, times := range []int{row.fits, row.fits + 1} {
			note := commands.TransactionNote(slices.Repeat(a.transaction(row.lines), times), 6)
			if reply := a.machine.Oversized(note, a.now); (reply != nil) != (times > row.fits) {
				t.Errorf("%d times %s: %q", times, row.lines, reply)
			}
		}
	}
}

func TestTransactionNoteFormat(t *testing.T) {
	queued := newApplier().transaction("XREVRANGE s 4-5 2-3 COUNT 6; DUMP key; DEL s")
	want, err := os.ReadFile("testdata/transaction-note.golden")
	if got := commands.TransactionNote(queued, 6); err != nil || !slices.Equal(got, want) {
		t.Errorf("%x, want %x: %v", got, want, err)
	}
	if got := commands.TransactionNote(queued, 5); got != nil {
		t.Errorf("%x at level 5, whose log has no such notes", got)
	}
}

// os.clock shows the steps.
func TestColdReadsCostAScriptNoSteps(t *testing.T) {
	const script = "for i = 1, 100 do redis.call('XRANGE', 's', i, i) end return tostring(os.clock())"
	cold, warm := withPacks(100, "x"), newApplier()
	for i := range 100 {
		warm.do("XADD", "s", fmt.Sprint(i+1, "-1"), "f", "x")
	}
	want := warm.do("EVAL", script, "0")
	for level, same := range map[uint32]bool{5: false, 6: true} {
		cold.machine.AtLevel(level)
		if got := cold.do("EVAL", script, "0"); (got == want) != same {
			t.Errorf("level %d: %q, and in memory %q", level, got, want)
		}
	}
}
