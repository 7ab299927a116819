package commands_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/streams"
)

// packing makes the applier pack its streams at random after each command. nodeEntries is the number of entries per stream node.
func (a *applier) packing(seed uint64, nodeEntries int) *applier {
	a.packer, a.stirs = commandstest.NewPacker(seed), true
	a.internal(fmt.Sprint("setting stream-node-max-entries ", nodeEntries))
	return a
}

// maybePacking returns an applier for a model-based test, whose results must not depend on packing.
func maybePacking(t *rapid.T) *applier {
	if seed := rapid.Uint64Range(0, 9).Draw(t, "packs"); seed%2 == 1 {
		a := newApplier().packing(seed, 2)
		a.packer.Shared = seed > 1
		return a
	}
	return newApplier()
}

// attachPacks connects the packs of a restored state to their storage.
func (a *applier) attachPacks() {
	if a.packer != nil {
		a.packer.AttachPacks(a.machine)
	}
}

func (a *applier) digest(t *testing.T) string {
	digest, err := commands.Views{a.machine.View()}.Digest()
	if err != nil {
		t.Fatal(err)
	}
	return digest
}

// readLikeAPartition runs a read, on a view if necessary. The read must not load a pack while it holds the partition lock.
func (a *applier) readLikeAPartition(t *testing.T, r commands.Request) string {
	loads := a.packer.Loads
	reply, _, err := a.machine.Read(r, a.now, true, nil)
	if a.packer.Loads > loads {
		t.Fatalf("%q has waited for the disk", r.Args)
	}
	if err == commands.ErrLong {
		reply = a.machine.View().Read(r, a.now, nil)
	}
	return string(reply)
}

// Three machines get the same commands. One has no packs, and two have the same packs. One of those two discards most replies, and
// restarts from snapshots.
func TestPacksChangeNoAnswer(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	t.Run("own packs", func(t *testing.T) { comparePacking(t, 3, false) })
	t.Run("shared packs", func(t *testing.T) { comparePacking(t, 1, true) }) // they would close larger chunks early
}

func comparePacking(t *testing.T, nodeEntries int, shared bool) {
	seed := newSeed(t)
	rng := rand.New(rand.NewPCG(seed, 12))
	recent := []string{"1-0"}
	id := func(*rand.Rand) string { return recent[rng.IntN(len(recent))] }
	grammar := &commandstest.Grammar{
		Shapes: slices.Concat(slices.Repeat(slices.Concat(queueShapes, shapes), 20), slices.Repeat(queueShapes[:4], 400), slices.Repeat(queueShapes[4:12], 40), keyShapes),
		Holes:  map[byte][]string{'k': {"a", "a", "a", "{a}dead", "b"}, 'g': {"g", "g", "h"}, 'c': {"c", "d"}, 'v': {"x", "y", "z"}, 'n': {"0", "1", "5", "30", "90"}},
		Made:   map[byte]func(*rand.Rand) string{'i': id, 'r': func(r *rand.Rand) string { return []string{"-", "+", id(r)}[r.IntN(3)] }},
	}
	// A stream's size may differ by the field names of some entries, which byte limits would expose. Sub-queues are filled later
	// if their entries are cold, which the last-delivered ID would expose; TestDeliveryRulesAgreeWithModel covers them.
	grammar.Shapes = slices.DeleteFunc(grammar.Shapes, func(s string) bool { return strings.Contains(s, "BYTES") || strings.Contains(s, "BY ") })
	plain, replying, discarded := newApplier(), newApplier().packing(seed, nodeEntries), newApplier().packing(seed, nodeEntries)
	plain.internal(fmt.Sprint("setting stream-node-max-entries ", nodeEntries))
	replying.packer.Shared, discarded.packer.Shared = shared, shared
	for i := range *randomCommands {
		plain.now += int64(rng.IntN(10))
		replying.now, discarded.now, discarded.discardReplies = plain.now, plain.now, rng.IntN(4) > 0
		var words []string
		for _, a := range grammar.Draw(rng) {
			words = append(words, string(a))
		}
		r, read := replying.request(words...), ""
		if loads := replying.packer.Loads; r.Command.Class == commands.Read && r.Command.Name != "xread" {
			read = replying.readLikeAPartition(t, r)
		} else {
			replying.machine.Quiet(r, replying.now)
			if replying.packer.Loads > loads {
				t.Fatalf("%d: the look whether %q changes anything has waited for the disk", i, words)
			}
		}
		want, got := plain.do(words...), replying.do(words...)
		discarded.do(words...)
		if words[0] != "XQ.INFO" && got != want || read != "" && read != got {
			t.Fatalf("%d: %q: %q with packs, as a read %q, want %q", i, words, got, read, want)
		}
		if _, added, ok := strings.Cut(strings.TrimSuffix(got, "\r\n"), "\r\n"); ok && words[0] == "XADD" {
			recent = append(recent[max(0, len(recent)-60):], added)
		}
		if i%20 > 0 {
			continue
		}
		runMaintenance(plain, replying, discarded)
		discarded.restart(t)
		if replying.machine.State().Hash() != discarded.machine.State().Hash() {
			t.Fatalf("%d: the replicas differ", i)
		}
		if replying.digest(t) != plain.digest(t) {
			t.Fatalf("%d: packing has changed the data", i)
		}
		if err := errors.Join(replying.machine.State().Check(), discarded.machine.State().Check()); err != nil {
			t.Fatalf("%d: %v", i, err)
		}
	}
	if replying.packer.Loads < *randomCommands/50 {
		t.Errorf("only %d packs were loaded", replying.packer.Loads)
	}
}

// withPacks returns an applier whose stream s has n entries from 1-1 on, in packs that are not in memory, and a group g.
func withPacks(n int, value string) *applier {
	a := newApplier()
	for i := range n {
		a.do("XADD", "s", fmt.Sprint(i+1, "-1"), "f", value)
	}
	a.do("XGROUP", "CREATE", "s", "g", "0")
	a.do("XGROUP", "CREATECONSUMER", "s", "g", "c")
	a.index++
	a.machine.Begin(a.index, a.now)
	_ = a.machine.ApplyInternal(commands.Request{Args: commands.Offload(commands.BlockBytes, commands.PackRange{StreamName: keyspace.StreamName{Name: "s"}, To: streams.MaxID})}, 0)
	a.packer = commandstest.NewPacker(1)
	a.attachPacks()
	return a
}

func pinAll(*streams.Pack, streams.Half) bool { return true }

func TestTouchedPacksAreAllThatACommandLoads(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	for _, line := range []string{
		"XREADGROUP GROUP g c COUNT 3000 STREAMS s >", "XREADGROUP GROUP g c COUNT 10 STREAMS s 0", "XDEL s 3000-1 9000-1", "XCLAIM s g c 0 9000-1 FORCE",
		"XAUTOCLAIM s g c 0 0 COUNT 1", "XTRIM s MAXLEN 5000", "XTRIM s MINID ~ 5000", "XACKDEL s g IDS 1 5-1", "XDELEX s IDS 1 7000-1",
		"XADD s MAXLEN 5000 * f v",
	} {
		a := withPacks(10_000, strings.Repeat("x", 100))
		a.discardReplies = true // so only the IDs are loaded
		a.do("XREADGROUP", "GROUP", "g", "c", "COUNT", "10", "STREAMS", "s", ">")
		a.discardReplies = false
		r, copies := a.request(strings.Fields(line)...), commands.Preloader{Streams: a.machine.State().PackedStream}
		loads := a.packer.Loads
		if lacks := copies.NeedsLoad(r, a.now); lacks == strings.HasPrefix(line, "XACKDEL") || a.packer.Loads > loads {
			t.Errorf("%s: lacks %v, and has loaded %d", line, lacks, a.packer.Loads-loads)
		}
		if err := copies.Load(r, a.now, pinAll); err != nil || copies.NeedsLoad(r, a.now) {
			t.Errorf("%s: still lacks something: %v", line, err)
		}
		a.machine.OnWait(func(func()) { t.Errorf("%s waits for the disk", line) })
		if reply := a.do(strings.Fields(line)...); reply[0] == '-' {
			t.Errorf("%s: %s", line, reply)
		}
	}
}

func TestUnreadableEntriesAreAnError(t *testing.T) {
	a, b := withPacks(1000, "x"), withPacks(1000, "x")
	a.packer.Unreadable = errors.New("000001.packs is damaged at offset 77")
	read := []string{"XREADGROUP", "GROUP", "g", "c", "MAXSIZE", "500", "STREAMS", "s", ">"}
	for what, reply := range map[string]string{
		"XRANGE": a.readLikeAPartition(t, a.request("XRANGE", "s", "-", "+")),
		"DUMP":   a.readLikeAPartition(t, a.request("DUMP", "s")),
		"load":   fmt.Sprint("-ERR ", commands.Preloader{Streams: a.machine.State().PackedStream}.Load(a.request(read...), a.now, pinAll)),
	} {
		if !strings.HasPrefix(reply, "-ERR ") || !strings.Contains(reply, "000001.packs is damaged at offset 77") {
			t.Errorf("%s: %.100q", what, reply)
		}
	}
	// A delivery that is already logged changes the group exactly as on replicas that can read the entries.
	if reply := a.do(read...); !strings.Contains(reply, "damaged at offset 77") {
		t.Errorf("%.100q", reply)
	}
	b.do(read...)
	if a.machine.State().Hash() != b.machine.State().Hash() {
		t.Error("the states differ")
	}
}
