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
func (m *queueMachine) restore(t rapid.TB) {
	var s sectionList
	if err := m.machine.View().Snapshot(&s); err != nil {
		t.Fatal(err)
	}
	machine := commands.NewMachine(m.table, 16, slog.New(slog.DiscardHandler))
	machine.AtLevel(m.level)
	machine.SetTenure(m.led, false)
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
	reply := m.applier.do(args...)
	for reply == "" { // a read whose step was exhausted is repeated
		reply = m.applier.do(args...)
	}
	text, _, err := commandstest.Render([]byte(reply))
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
	m.machine.SetTenure(m.led, false)
	runMaintenance(m.applier)
}

// steadyJitter replaces the jitter hash with a constant.
func steadyJitter(streams.ID, int64) int64 { return 0 }

// runLine runs a command, or one of the shorthands in the rows. "R c" reads one entry for the consumer c and returns its ID,
// "ALL c" does so without COUNT, "~" advances the clock by 1.1 s, and OUTAGE advances it without a leader.
func runLine(t *testing.T, target queueTarget, line string) string {
	args := strings.Fields(line)
	switch args[0] {
	case "R":
		reply := target.do("XREADGROUP", "GROUP", "g", args[1], "COUNT", "1", "STREAMS", "jobs", ">")
		if id := firstID.FindStringSubmatch(reply); id != nil {
			return id[1]
		}
		return reply
	case "ALL":
		return "(" + strings.Join(readAll(target, args[1], ">"), " ") + ")"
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

// queueRow is an edge case. jobs has 1-0, 2-0 and 3-0 with k = a, a, b. The group g begins
// at 0 and has ACKWAIT 1000 BACKOFF 0 0 DEADLETTER 2 {jobs}.dead, and the row's settings.
type queueRow struct {
	name     string
	settings string
	lines    string
}

// deadLetter1 is 1-0 as a dead letter, after it failed with the consumer a.
const deadLetter1 = `[["1700000000000-0", ["k", "a", "dead-stream", "jobs", "dead-group", "g", "dead-id", "1-0", "dead-consumer", "a", ` +
	`"dead-deliveries", "1", "dead-delivered", "1700000000000", "dead-reason", "fatal", "dead-error", ""]]]`

var queueRows = []queueRow{
	{"two readers get two entries", "", `
		R a => 1-0
		R b => 2-0`},
	{"a silent consumer loses its entry", "", `
		R a => 1-0
		~
		R b => 1-0
		XACK jobs g 1-0 => 1`},
	{"a late XACK counts", "", `
		R a => 1-0
		~
		XACK jobs g 1-0 => 1
		R b => 2-0`},
	{"XQ.TOUCH is for the owner", "", `
		R a => 1-0
		~
		R b => 1-0
		XQ.TOUCH jobs g a IDS 1 1-0 => [-1]
		XQ.TOUCH jobs g b IDS 1 1-0 => [1]`},
	{"an entry dies when its deliveries are used up", "", `
		R a => 1-0
		~
		R b => 1-0
		~
		R a => 2-0
		XLEN {jobs}.dead => 1`},
	{"FATAL kills", "", `
		R a => 1-0
		XNACK jobs g FATAL IDS 1 1-0 => 1
		R a => 2-0
		XRANGE {jobs}.dead - + => ` + deadLetter1},
	{"SILENT loses no attempt", "", `
		R a => 1-0
		XNACK jobs g SILENT IDS 1 1-0 => 1
		R b => 1-0
		XPENDING jobs g - + 10 => [["1-0", "b", 0, 1]]`},
	{"BACKOFF holds a failed entry", "BACKOFF 5000 5000", `
		R a => 1-0
		XNACK jobs g FAIL IDS 1 1-0 => 1
		R b => 2-0
		PASS 6100
		R b => 1-0`},
	{"only XCLAIM takes what is held", "", `
		R a => 1-0
		XQ.NACK jobs g a FAIL IDS 1 1-0 DELAY 5000 => [1]
		XAUTOCLAIM jobs g b 0 0-0 => ["0-0", [], []]
		XCLAIM jobs g b 0 1-0 => [["1-0", ["k", "a"]]]`},
	{"XQ.NACK is for the owner", "", `
		R a => 1-0
		XQ.NACK jobs g b FAIL IDS 1 1-0 => [-1]`},
	{"DELCONSUMER releases", "", `
		R a => 1-0
		XGROUP DELCONSUMER jobs g a => 1
		R b => 1-0`},
	{"one entry of a value at a time", "ORDERBY k", `
		R a => 1-0
		R b => 3-0
		R c => nil[]
		XACK jobs g 1-0 => 1
		R c => 2-0`},
	{"a held entry keeps its value", "ORDERBY k", `
		R a => 1-0
		XQ.NACK jobs g a FAIL IDS 1 1-0 DELAY 5000 => [1]
		R b => 3-0
		R b => nil[]`},
	{"MAXINFLIGHT leaves no room", "MAXINFLIGHT 1", `
		R a => 1-0
		R b => nil[]
		XACK jobs g 1-0 => 1
		R b => 2-0`},
	{"taking over needs no room", "MAXINFLIGHT 1", `
		R a => 1-0
		~
		R b => 1-0`},
	{"a deleted entry leaves the PEL", "", `
		R a => 1-0
		XDEL jobs 1-0 => 1
		~
		R b => 2-0
		XPENDING jobs g - + 10 => [["2-0", "b", 0, 1]]`},
	{"SETID gives nothing that is in flight", "", `
		R a => 1-0
		R a => 2-0
		XGROUP SETID jobs g 0 => OK
		R b => 3-0`},
	{"a redriven entry comes back to its place", "", `
		R a => 1-0
		XNACK jobs g FATAL IDS 1 1-0 => 1
		R a => 2-0
		XQ.REDRIVE {jobs}.dead jobs g - + => ["0-0", 1]
		R b => 1-0
		XPENDING jobs g - + 10 => [["1-0", "b", 0, 1], ["2-0", "a", 0, 1]]
		XLEN jobs => 3
		XLEN {jobs}.dead => 0`},
	{"a redriven entry that is gone is added again", "", `
		R a => 1-0
		XNACK jobs g FATAL IDS 1 1-0 => 1
		R a => 2-0
		XDEL jobs 1-0 => 1
		XQ.REDRIVE {jobs}.dead jobs g - + => ["0-0", 1]
		XRANGE jobs - + => [["2-0", ["k", "a"]], ["3-0", ["k", "b"]], ["1700000000000-0", ["k", "a"]]]`},
	{"a redriven entry comes back to its place, also if its death has removed it", "", `
		XQ.SET jobs MAXLEN 0 ACKED => OK
		R a => 1-0
		R a => 2-0
		XNACK jobs g FATAL IDS 1 1-0 => 1
		XLEN jobs => 2
		XQ.REDRIVE {jobs}.dead jobs g - + => ["0-0", 1]
		R b => 1-0
		XRANGE jobs - + => [["1-0", ["k", "a"]], ["2-0", ["k", "a"]], ["3-0", ["k", "b"]]]
		XACK jobs g 1-0 => 1
		XLEN jobs => 2`},
	{"retention makes room for a redriven entry", "", `
		XQ.SET jobs MAXLEN 2 ACKED => OK
		R a => 1-0
		R a => 2-0
		XNACK jobs g FATAL IDS 1 1-0 => 1
		XACK jobs g 2-0 => 1
		PASS 1000
		XQ.REDRIVE {jobs}.dead jobs g - + => ["0-0", 1]
		PASS 1000
		XRANGE jobs - + => [["1-0", ["k", "a"]], ["3-0", ["k", "b"]]]`},
	{"dead letters do not go in a circle", "", `
		XGROUP CREATE {jobs}.dead h 0 MKSTREAM => OK
		XQ.SET {jobs}.dead GROUP h ACKWAIT 1000 DEADLETTER 1 jobs => OK
		R a => 1-0
		XNACK jobs g FATAL IDS 1 1-0 => 1
		XREADGROUP GROUP h b STREAMS {jobs}.dead > => [["{jobs}.dead", ` + deadLetter1 + `]]
		XNACK {jobs}.dead h FATAL IDS 1 1700000000000-0 => 1
		XPENDING {jobs}.dead h - + 10 => [["1700000000000-0", "", -1, 9223372036854775807]]
		XLEN jobs => 3`},
	{"a letter that is added to its queue by hand has the fields once", "", `
		XADD jobs 4-0 k a dead-stream jobs dead-group g dead-id 1-0 dead-consumer b dead-deliveries 5 dead-delivered 7 dead-reason deliveries dead-error x => "4-0"
		XGROUP SETID jobs g 3-0 => OK
		R a => 4-0
		XNACK jobs g FATAL IDS 1 4-0 => 1
		XRANGE {jobs}.dead - + => ` + strings.Replace(deadLetter1, "1-0", "4-0", 1)},
	{"no letter on a key of another type", "", `
		SET {jobs}.dead x => OK
		R a => 1-0
		XNACK jobs g FATAL IDS 1 1-0 => 1
		R b => 2-0
		XPENDING jobs g - + 10 => [["1-0", "", -1, 9223372036854775807], ["2-0", "b", 0, 1]]`},
	{"the dead-letter stream has the same slot", "", `
		XQ.SET jobs GROUP g ACKWAIT 1000 DEADLETTER 2 other => -CROSSSLOT Keys in request don't hash to the same slot: the dead-letter stream needs the hash tag of its queue, for example '{jobs}.other'`},
	{"the last XACK removes the entry", "", `
		XGROUP CREATE jobs h 0 => OK
		XQ.SET jobs MAXLEN 0 ACKED => OK
		R a => 1-0
		XACK jobs g 1-0 => 1
		XLEN jobs => 3
		XREADGROUP GROUP h a COUNT 1 STREAMS jobs > => [["jobs", [["1-0", ["k", "a"]]]]]
		XACK jobs h 1-0 => 1
		XLEN jobs => 2`},
	{"a full stream knows what it has", "", `
		XADD jobs IDMP p i * f v => "1700000000000-0"
		XQ.SET jobs REFUSE 3 => OK
		XADD jobs * f v => -FULL The stream has as many entries as REFUSE allows
		XADD jobs IDMP p i * f v => "1700000000000-0"`},
	{"a schedule of the same name is replaced", "", `
		XQ.SCHEDULE jobs n IN 1000 * f v => 1
		XQ.SCHEDULE jobs n IN 1000 * f v => 0
		~
		XLEN jobs => 4
		XQ.CANCEL jobs n => 0`},
	{"NX leaves a schedule as it is", "", `
		XQ.SCHEDULE jobs n NX IN 1000 * f v => 1
		XQ.SCHEDULE jobs n NX IN 1000 * f w => 0
		~
		XRANGE jobs - + => [["1-0", ["k", "a"]], ["2-0", ["k", "a"]], ["3-0", ["k", "b"]], ["1700000001100-0", ["f", "v"]]]`},
	{"missed steps make one entry", "", `
		XQ.SCHEDULE jobs n IN 1000 EVERY 60000 * f v => 1
		OUTAGE 3600000
		XLEN jobs => 4`},
	{"DEL deletes the schedules", "", `
		XQ.SCHEDULE jobs n IN 1000 * f v => 1
		DEL jobs => 1
		~
		EXISTS jobs => 0`},
	{"an outage is not a worker's silence", "", `
		R a => 1-0
		OUTAGE 10000
		R b => 2-0
		XACK jobs g 1-0 => 1`},
	{"one stage hands over to the next", "", `
		R a => 1-0
		XACK jobs g 1-0 => 1
		XADD {jobs}.next * f v => "1700000000000-0"`},
}
