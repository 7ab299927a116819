package commands_test

import (
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/streams"
)

// queueTarget runs the commands of work queues: the twin or the machine.
type queueTarget interface {
	do(args ...string) string // the reply, in the format of commandstest.Render
	pass(ms int64)
}

// queueMachine is a machine that also runs the internal maintenance commands.
type queueMachine struct {
	*applier
	led int64 // when its leader took over
}

// restore replaces the machine's state by one that is restored from its snapshot.
func (m *queueMachine) restore(t *rapid.T) {
	var s sectionList
	if err := m.machine.View().Snapshot(&s); err != nil {
		t.Fatal(err)
	}
	machine := commands.NewMachine(m.table, 16, slog.New(slog.DiscardHandler))
	machine.AtLevel(m.level)
	machine.SetLeaderSince(m.led)
	if err := machine.Restore(&s); err != nil {
		t.Fatal(err)
	}
	if machine.State().Hash() != m.machine.State().Hash() {
		t.Fatal("the snapshot is of another state")
	}
	m.machine = machine
	m.attachPacks()
}

func (m *queueMachine) do(args ...string) string {
	text, _, err := commandstest.Render([]byte(m.applier.do(args...)))
	if err != nil {
		panic(err)
	}
	return text
}

func (m *queueMachine) pass(ms int64) {
	m.now += ms
	runMaintenance(m.applier)
}

// outage advances the clock without a leader.
func (m *queueMachine) outage(ms int64) {
	m.now += ms
	m.led = m.now
	m.machine.SetLeaderSince(m.led)
	runMaintenance(m.applier)
}

// steadyJitter replaces the jitter hash with a constant.
func steadyJitter(streams.ID, int64) int64 { return 0 }

// runLine runs a command, or one of the shorthands in the rows. "R c" reads one entry for the consumer c and returns its ID, "~"
// advances the clock by 1.1 s, and OUTAGE advances it without a leader.
func runLine(t *testing.T, target queueTarget, line string) string {
	args := strings.Fields(line)
	switch args[0] {
	case "R":
		reply := target.do("XREADGROUP", "GROUP", "g", args[1], "COUNT", "1", "STREAMS", "jobs", ">")
		if id := firstID.FindStringSubmatch(reply); id != nil {
			return id[1]
		}
		return reply
	case "~":
		target.pass(1100)
	case "PASS":
		target.pass(twinArgs(args).int(1))
	case "OUTAGE":
		leaders, ok := target.(interface{ outage(ms int64) })
		if !ok {
			t.Skip("has no terms")
		}
		leaders.outage(twinArgs(args).int(1))
	default:
		return target.do(args...)
	}
	return ""
}

var firstID = regexp.MustCompile(`"(\d+-\d+)"`)

// play runs the lines of a row, each a command with its reply after "=>".
func (row *queueRow) play(t *testing.T, target queueTarget) {
	for i, fields := range []string{"k a", "k a", "k b"} {
		target.do(strings.Fields(fmt.Sprintf("XADD jobs %d-0 %s", i+1, fields))...)
	}
	target.do("XGROUP", "CREATE", "jobs", "g", "0")
	settings := "ACKWAIT 1000 DEADLETTER 2 {jobs}.dead BACKOFF 0 0"
	if strings.Contains(row.settings, "BACKOFF") {
		settings = "ACKWAIT 1000 DEADLETTER 2 {jobs}.dead"
	}
	if reply := target.do(strings.Fields("XQ.SET jobs GROUP g " + settings + " " + row.settings)...); reply != "OK" {
		t.Fatal(reply)
	}
	for line := range strings.Lines(strings.TrimSpace(row.lines)) {
		command, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		if got := runLine(t, target, command); got != want {
			t.Errorf("%s\n got %s\nwant %s", command, got, want)
		}
	}
}

// Each edge case of work queues has the replies that the documentation promises.
func TestQueueEdgeCases(t *testing.T) {
	for _, row := range queueRows {
		t.Run(row.name+"/twin", func(t *testing.T) {
			row.play(t, newQueueTwin(commandstest.CoreTime, steadyJitter))
		})
		t.Run(row.name+"/machine", func(t *testing.T) { row.play(t, &queueMachine{applier: newApplier()}) })
	}
}
