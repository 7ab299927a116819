package differential

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

var differentialCommands = flag.Int("differential-commands", 2000, "how many commands TestDifferential runs on each listener; a hundred times as many with -heavy")

// Random commands of all kinds, valid and invalid, are sent over several RESP2 and RESP3 connections, in pipelines that are split at
// arbitrary bytes. Every reply and message must match that of a real Redis. Only one connection sends at a time, so the expected
// result is deterministic. A failing scenario is minimized and printed as a transcript.
// Deep pipelines with blocked commands in them follow, also on several partitions.
func TestDifferential(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	redis := redistest.Start(t, "--hz", "200") // an idle Redis notices timeouts only this often
	for _, listener := range node.Listeners {
		t.Run(listener, func(t *testing.T) {
			node.MarkListener(t, listener)
			p := node.NewServer(t, t.TempDir(), "--listener", listener, "--event-loops", eventLoops(), "--redis-version", "7.4.0", "--fsync", "no")
			d := newServerPair(t, redis, p.Addr)
			d.run(node.StartSeed(t), differentialBudget())
			d.runDeep(*node.Seed, differentialBudget(), onePartition)
			d.close()
			p.MustStop()
		})
	}
	t.Run("partitions", func(t *testing.T) {
		p := node.NewServer(t, t.TempDir(), "--partitions", "3", "--event-loops", eventLoops(), "--redis-version", "7.4.0", "--fsync", "no")
		d := newServerPair(t, redis, p.Addr)
		d.runDeep(node.StartSeed(t), differentialBudget(), severalPartitions)
		d.close()
		p.MustStop()
	})
}

// Like TestDifferential, while all eligible entries are continuously moved to packs.
func TestDifferentialWithPacks(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further comparison with Redis; see TestDifferential")
	t.Parallel()
	redis := redistest.Start(t, "--stream-node-max-entries", "2")
	p := node.NewServer(t, t.TempDir(), "--redis-version", "7.4.0", "--fsync", "no", "--stream-node-max-entries", "2", "--stream-memory", "1gb", "--enable-debug-command", "yes")
	d, packer := newServerPair(t, redis, p.Addr), p.Client()
	ctx, stop := context.WithCancel(t.Context())
	var packing sync.WaitGroup
	packing.Go(func() {
		for ctx.Err() == nil {
			if err := packer.Do(ctx, "DEBUG", "PACK").Err(); err != nil && ctx.Err() == nil {
				t.Error(err)
				return
			}
		}
	})
	defer packing.Wait()
	defer stop()
	// On a busy machine the loop above may never pack between a write and a read of the same stream.
	d.beforeTurn = func() { node.MustDo(t, packer, "DEBUG", "PACK") }
	for i, f := range d.families {
		if strings.HasPrefix(f.Shapes[0], "X") { // with the usual weights a stream is rarely long enough to be packed
			d.families[i].weight *= 10
		}
	}
	d.run(node.StartSeed(t), max(differentialBudget()/4, 10_000))
	d.runDeep(*node.Seed, differentialBudget(), onePartition)
	d.close()
	info := packer.Info(t.Context(), "persistence").Val()
	t.Log(regexp.MustCompile(`pack_reads:\d+`).FindString(info))
	if strings.Contains(info, "pack_reads:0\r") {
		t.Errorf("no pack was read:\n%s", info)
	}
}

// eventLoops returns the value of the setting: four, unless the flag -loops chooses the number.
func eventLoops() string {
	if flag.Lookup("loops").Value.String() != "0" {
		return "0"
	}
	return "4"
}

// differentialBudget returns the number of commands to run.
func differentialBudget() int {
	if *node.Heavy {
		return 100 * *differentialCommands
	}
	return *differentialCommands
}

// serverPair is a Redis and a Millrace that receive the same commands.
type serverPair struct {
	t            *testing.T
	theirs, ours *diffServer
	families     []family
	commands     int
	diverged     bool   // the servers have diverged because of a known difference
	setsBits     bool   // the scenario has had a command that sets bits
	beforeTurn   func() // may be nil
}

func newServerPair(t *testing.T, redis, millrace string) *serverPair {
	d := &serverPair{t: t}
	var err error
	d.theirs, err = newDiffServer(redis)
	if err == nil {
		d.ours, err = newDiffServer(millrace)
	}
	if err != nil {
		t.Fatal(err)
	}
	d.ours.isMillrace = true
	if !d.theirs.target.Old() {
		suite.Missing(t, "redis-server is not 7.0, which the rules for differences are made for")
	}
	if d.families, err = shared(d.theirs.control, d.ours.control); err != nil {
		t.Fatal(err)
	}
	return d
}

func (p *serverPair) close() {
	p.theirs.close()
	p.ours.close()
}

// run runs scenarios until the budget is used up or a scenario shows a difference.
func (p *serverPair) run(first uint64, budget int) {
	p.t.Helper()
	for n := uint64(0); p.commands < budget; n++ {
		s := first + n
		sc := drawScenario(rand.New(rand.NewPCG(s, 6)), p.families, 120)
		diff, err := p.play(sc)
		if err != nil {
			p.t.Fatalf("-seed %d: Redis: %v", s, err)
		}
		if diff != "" {
			small, diff := p.minimise(sc, diff)
			p.t.Fatalf("-seed %d, made small:\n%s\n%s", s, small, diff)
		}
	}
	p.t.Logf("-seed %d: %d commands", first, p.commands)
}

// play runs a scenario on both servers, and returns the difference, if any. An error means that Redis could not run the scenario.
func (p *serverPair) play(sc *scenario) (diff string, err error) {
	if err := p.theirs.reset(sc.protos); err != nil {
		return "", err
	}
	if err := p.ours.reset(sc.protos); err != nil {
		return fmt.Sprintf("new connections: %v", err), nil
	}
	p.setsBits = false
	for i, t := range sc.turns {
		p.setsBits = p.setsBits || t.has(settingBits)
		for _, t := range p.theirs.apart(t) {
			if p.theirs.conns[t.conn].waits != nil {
				continue // Millrace's client is also blocked, or its reply would have arrived
			}
			diff, err = p.turn(i, t)
			if diff != "" || err != nil {
				return diff, err
			}
			if p.diverged {
				return "", nil
			}
		}
	}
	return p.drainMessages(sc)
}

func (p *serverPair) turn(i int, t turn) (string, error) {
	p.commands += len(t.cmds)
	if p.beforeTurn != nil {
		p.beforeTurn()
	}
	want, err := p.theirs.send(t)
	if err != nil {
		return "", fmt.Errorf("%v: %w", t, err)
	}
	got, err := p.ours.send(t)
	if err != nil {
		got = append(got, "then "+err.Error())
	}
	p.diverged = diverged(want)
	if p.diverged {
		return "", nil
	}
	if !slices.EqualFunc(got, want, same) {
		p.diverged = p.missingAgain(p.theirs.conns[t.conn], got, want) || p.setsBits && slices.EqualFunc(got, want, keptEncoding)
		if p.diverged {
			return "", nil
		}
		return fmt.Sprintf("turn %d of connection %c\n%s", i, 'A'+t.conn, formatDiff(got, want)), nil
	}
	if want, err = p.theirs.others(); err != nil {
		return "", err
	}
	if got, err = p.ours.others(); err != nil {
		got = append(got, "then "+err.Error())
	}
	p.diverged = diverged(want)
	if p.diverged {
		return "", nil
	}
	if err == nil && len(got) < len(want) { // a separate log entry may wake blocked clients after the reply
		var late []string
		if late, err = p.ours.late(); err != nil {
			late = append(late, "then "+err.Error())
		}
		got = append(got, late...)
		slices.Sort(got)
	}
	if !slices.EqualFunc(got, want, same) {
		p.diverged = slices.EqualFunc(got, want, servedMore) || len(got) > len(want) && t.has(storing)
		if p.diverged {
			return "", nil
		}
		return fmt.Sprintf("behind turn %d of connection %c, those who wait\n%s", i, 'A'+t.conn, formatDiff(got, want)), nil
	}
	return "", nil
}

// missingAgain reports whether the first difference is an EXEC that Redis aborted because a missing watched key was created and
// deleted again. Millrace does not detect such a change (docs/moving/differences.md, WATCH). This test does not know whether the key
// was missing at WATCH; TestWatch covers that.
func (p *serverPair) missingAgain(sp *diffConn, got, want []string) bool {
	n := 0
	for n < len(got) && n < len(want) && same(got[n], want[n]) {
		n++
	}
	if n == len(want) || !strings.HasPrefix(want[n], `["EXEC"`) || !strings.HasSuffix(want[n], ": nil[]") && !strings.HasSuffix(want[n], ": _") {
		return false
	}
	for db := range 3 {
		for _, name := range sp.watched {
			if _, err := p.theirs.control.Ask("SELECT", fmt.Sprint(db)); err != nil {
				return false
			}
			if f, err := p.theirs.control.Ask("EXISTS", string(name)); err != nil || f.Text == "0" {
				return err == nil
			}
		}
	}
	return false
}

// drainMessages reads the remaining messages of every connection.
func (p *serverPair) drainMessages(sc *scenario) (string, error) {
	for i := range sc.protos {
		if p.theirs.conns[i].waits != nil || p.theirs.conns[i].ended {
			continue
		}
		if diff, err := p.turn(len(sc.turns), turn{conn: i, cmds: []clientInput{{args: [][]byte{[]byte("RESET")}}}}); diff != "" || err != nil {
			return diff, err
		}
	}
	return "", nil
}

// formatDiff formats two lists, starting at their first difference.
func formatDiff(got, want []string) string {
	n := 0
	for n < len(got) && n < len(want) && same(got[n], want[n]) {
		n++
	}
	return fmt.Sprintf("Millrace:\n  %s\nRedis:\n  %s", strings.Join(got[n:], "\n  "), strings.Join(want[n:], "\n  "))
}
