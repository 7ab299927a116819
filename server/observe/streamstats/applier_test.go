package streamstats_test

import (
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/resp/wire"
)

// applier applies commands to a machine, as a partition does.
type applier struct {
	machine *commands.Machine
	table   *commands.Table
	index   uint64
	note    []byte // from the router of topics
	now     int64
}

func newApplier() *applier {
	a := &applier{table: commandstest.Table(), now: commandstest.CoreTime}
	a.machine = commands.NewMachine(a.table, 16, slog.New(slog.DiscardHandler))
	a.machine.AtLevel(a.table.Level())
	return a
}

func (a *applier) do(args ...string) []byte {
	r := commands.Request{Proto: wire.RESP2, Note: a.note}
	for _, arg := range args {
		r.Args = append(r.Args, []byte(arg))
	}
	var err error
	if r.Command, err = a.table.Resolve(r.Args); err != nil {
		panic(err)
	}
	a.index++
	a.machine.Begin(a.index, a.now)
	reply, _ := a.machine.Apply(r, 0, nil)
	a.machine.Ready()
	return reply
}

// queueWith returns an applier whose group g has the jobs 1-0 and up, with the given values of k.
func queueWith(t *testing.T, level uint32, settings, values string) *applier {
	a := newApplier()
	a.machine.AtLevel(level)
	a.expect(t, "XGROUP CREATE jobs g 0 MKSTREAM\nXQ.SET jobs GROUP g ACKWAIT 1000 "+settings)
	for i, value := range values {
		a.do("XADD", "jobs", fmt.Sprint(i+1), "k", string(value))
	}
	return a
}

var entryID = regexp.MustCompile(`\d+-\d+`)

// expect runs one command per line, and checks the IDs in its reply if they follow "=>".
// "ALL c" reads all jobs as the consumer c, and "~" runs the maintenance of the next second.
func (a *applier) expect(t *testing.T, lines string) {
	t.Helper()
	for line := range strings.SplitSeq(lines, "\n") {
		command, want, _ := strings.Cut(line, " => ")
		if command == "~" {
			a.maintainFor(1000)
			continue
		}
		if consumer, ok := strings.CutPrefix(command, "ALL "); ok {
			command = "XREADGROUP GROUP g " + consumer + " STREAMS jobs >"
		}
		reply := a.do(strings.Fields(command)...)
		ids := "(" + strings.Join(entryID.FindAllString(string(reply), -1), " ") + ")"
		if commands.IsError(reply) || want != "" && ids != want {
			t.Fatalf("%s: got %q", line, reply)
		}
	}
}

func (a *applier) maintainFor(ms int64) {
	for end := a.now + ms; a.now < end; a.now += 100 {
		for args := a.machine.Maintenance(a.now); args != nil; args = a.machine.Maintenance(a.now) {
			a.index++
			a.machine.Begin(a.index, a.now)
			a.machine.ApplyInternal(commands.Request{Args: args}, 0)
		}
	}
}
