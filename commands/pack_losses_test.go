package commands_test

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/streams"
)

var lossShapes = []string{
	"XQ.SET a GROUP %g FILTER k x", "XQ.SET a GROUP %g ACKWAIT 100 DEADLETTER 1 {a}dead FILTER k y", "XQ.SET a MAXLEN 30", "XQ.SET a MAXAGE 900",
	"XRANGE a %i + COUNT 3", "XREVRANGE a %i - COUNT 3", "XINFO STREAM a FULL", "XINFO GROUPS a", "XPENDING a %g - + 5", "DUMP a",
	"XTRIM a ACKED MINID %i", "XGROUP DESTROY a %g", "COPY a b REPLACE",
	"XQ.SET a GROUP %g ACKWAIT 100 DEADLETTER 2 {a}dead ORDERBY k BATCH 3", "XQ.SET a GROUP %g ACKWAIT 100 EXCLUSIVE", "XQ.SET a GROUP %g ACKWAIT 100 FAIRBY k",
	"XQ.SET a GROUP %g ACKWAIT 100 DEADLETTER 2 {a}dead EXPIRE 1000", "XGROUP SETID a g 35", "XACKDEL a g IDS 2 %i %i", "XCLAIM a g d 1 %i %i",
}

// Of two replicas, one lacks the declared packs, and the other builds no replies. Neither may halt.
func TestDeclaredLossesFailCommandsOnAllReplicas(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	seed := newSeed(t)
	for round := range uint64(*randomCommands / 200) {
		if err := runWithLoss(seed<<16+round, round%2 == 1, feature.LostJobs-uint32(round%6/4)); err != nil {
			t.Errorf("round %d: %v", round, err)
		}
	}
}

func runWithLoss(seed uint64, ids bool, level uint32) error {
	rng := rand.New(rand.NewPCG(seed, 13))
	damaged, intact := applierAt(level).packing(seed, 2), applierAt(level).packing(seed, 2)
	intact.discardReplies = true
	both := []*applier{damaged, intact}
	for _, a := range both {
		a.packer.Shared = true
		for i := range 40 {
			a.do("XADD", "a", fmt.Sprint(i+1), "k", "xyz"[i%3:][:1])
		}
		a.do("XGROUP", "CREATE", "a", "g", "0")
		a.do("XREADGROUP", "GROUP", "g", "c", "COUNT", fmt.Sprint(1+seed%30), "STREAMS", "a", ">")
		a.internal("repack 20 0 a 0-0 40-1")
		a.attachPacks()
	}
	from := rng.Int64N(400)
	loss := commands.Loss{Last: streams.PackNumber{Index: math.MaxUint64}, From: from, To: from + 1}
	if ids {
		number := streams.PackNumber{Index: damaged.index, Count: rng.Uint32N(2)}
		loss = commands.Loss{First: number, Last: number, To: math.MaxInt64, IDs: true}
	}
	damaged.packer.Lost = loss.Covers
	grammar := &commandstest.Grammar{
		Shapes: slices.Concat(queueShapes, queueShapes[7:12], lossShapes),
		Holes:  map[byte][]string{'k': {"a"}, 'g': {"g", "g", "h"}, 'c': {"c", "d"}, 'v': {"x", "y"}, 'n': {"0", "1", "5"}},
		Made:   map[byte]func(*rand.Rand) string{'i': func(r *rand.Rand) string { return fmt.Sprint(1+r.IntN(40), []string{"", "-0"}[r.IntN(2)]) }},
	}
	for range 60 {
		damaged.now += rng.Int64N(100)
		intact.now = damaged.now
		r := commands.Request{Args: damaged.machine.Maintenance(damaged.now)}
		if r.Args == nil {
			words := strings.Fields([]string{"", "EVAL return(redis.call(unpack(ARGV))) 0"}[rng.IntN(2)])
			for _, arg := range grammar.Draw(rng) {
				words = append(words, string(arg))
			}
			r = damaged.request(words...)
		}
		for _, a := range both {
			if err := a.applyWithLoss(r, loss); err != nil {
				return fmt.Errorf("%s halts (IDs lost: %t): %w", r.Args, ids, err)
			}
		}
		if damaged.machine.State().Hash() != intact.machine.State().Hash() {
			return fmt.Errorf("the replicas differ after %s", r.Args)
		}
	}
	return intact.machine.State().Check()
}

func (a *applier) applyWithLoss(r commands.Request, loss commands.Loss) (err error) {
	defer streams.Catch(&err)
	a.index++
	a.machine.Begin(a.index, a.now)
	if err := a.machine.ApplyInternal(commands.Request{Args: commands.DeclareLosses([]commands.Loss{loss})}, 0); err != nil {
		return err
	}
	if r.Command == nil {
		return a.machine.ApplyInternal(r, 1)
	}
	r.DiscardReply = a.discardReplies
	a.machine.Apply(r, 1, nil)
	return nil
}

var everyPackLost = commands.Loss{Last: streams.PackNumber{Index: math.MaxUint64}, To: math.MaxInt64, IDs: true}

// withPendingBlocks gives the stream a 40 entries in small blocks, which are all pending in the group g.
func withPendingBlocks(a *applier) *applier {
	a = a.packing(1, 2)
	a.packer.Shared = true
	for i := range 40 {
		a.do("XADD", "a", fmt.Sprint(i+1), "k", "v")
	}
	a.do("XGROUP", "CREATE", "a", "g", "0")
	a.do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "a", ">")
	a.internal("repack 20 0 a 0-0 40-1")
	a.attachPacks()
	return a
}

// Below level 7, every command that names a lost ID fails. From then on, only deletions do.
func TestLossFailsShortIDsButNotCounts(t *testing.T) {
	for _, level := range []uint32{feature.LostJobs - 1, feature.LostJobs} {
		for _, shape := range []string{
			"XDEL a %d", "XDELEX a IDS 1 %d", "XACKDEL a g IDS 1 %d", "XCLAIM a g d 1 %d RETRYCOUNT 2",
			"XNACK a g FAIL IDS 1 %d RETRYCOUNT 2", "XQ.NACK a g c FAIL IDS 1 %d DELAY 2", "XQ.ABORT a %d",
		} {
			a := withPendingBlocks(applierAt(level))
			a.machine.Begin(a.index+1, a.now)
			must.OK(t, a.machine.ApplyInternal(commands.Request{Args: commands.DeclareLosses([]commands.Loss{everyPackLost})}, 0))
			fails := level < feature.LostJobs || strings.HasPrefix(shape, "XDEL")
			for id, lost := range map[int]bool{3: fails, 99: false} {
				line := fmt.Sprintf(shape, id)
				reply, _ := a.machine.Apply(a.request(strings.Fields(line)...), 1, nil)
				if bytes.Contains(reply, []byte("cannot read cold entries")) != lost {
					t.Errorf("level %d, %s: %q", level, line, reply)
				}
			}
		}
	}
}

func TestLossesMergeOnlyNearestNeighborsOfAGroup(t *testing.T) {
	for _, row := range []struct {
		groups  uint32
		indexes []uint64
		want    string // the ranges of each group
	}{
		{40, []uint64{7}, "7-7 "},
		{16, []uint64{1, 900, 901}, "1-1 900-901 "},
	} {
		var all []commands.Loss
		for group := range row.groups {
			for _, index := range row.indexes {
				n := streams.PackNumber{Group: group, Index: index}
				all = append(all, commands.Loss{First: n, Last: n})
			}
		}
		got := ""
		for l := range slices.Chunk(commands.DeclareLosses(all)[1:], 9) {
			got += fmt.Sprintf("%s-%s ", l[1], l[4])
		}
		if got != strings.Repeat(row.want, int(row.groups)) {
			t.Errorf("%d groups: %s", row.groups, got)
		}
	}
}

func TestGoldenLossDeclaration(t *testing.T) {
	want, err := os.ReadFile("testdata/lost.golden")
	must.OK(t, err)
	got := commands.DeclareLosses([]commands.Loss{{
		First: streams.PackNumber{Group: 2, Index: 300, Count: 3},
		Last:  streams.PackNumber{Group: 2, Index: 400, Count: 4},
		From:  50, To: 60, IDs: true,
	}})
	if !slices.EqualFunc(got, bytes.Fields(want), bytes.Equal) {
		t.Errorf("got %s, want %s", got, want)
	}
}
