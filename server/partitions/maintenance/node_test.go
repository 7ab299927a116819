package maintenance_test

import (
	"fmt"
	"log/slog"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/partitions/maintenance"
)

const ms = time.Millisecond

// node is a leader on a simulated clock. Each of its log entries takes one sync, and has the step
// of maintenance that was due before it and the commands that clients have sent meanwhile.
type node struct {
	t       *testing.T
	table   *commands.Table
	machine *commands.Machine
	pacer   *pacer.Pacer
	steps   *maintenance.Steps

	now   time.Time
	sync  time.Duration
	log   pacer.Log
	index uint64
	db    int
	// The cost of a step is perItem for each key or entry that it has added or deleted.
	perItem time.Duration
	took    []time.Duration // by each step
}

func newNode(t *testing.T, level uint32, sync time.Duration) *node {
	n := &node{t: t, table: commandstest.Table(), now: time.UnixMilli(commandstest.CoreTime), sync: sync, perItem: 4 * time.Microsecond}
	clock := func() time.Time { return n.now }
	n.machine = commands.NewMachine(n.table, 16, slog.New(slog.DiscardHandler))
	n.machine.AtLevel(level)
	n.pacer = pacer.New(clock)
	n.pacer.WatchLog(func() pacer.Log { return n.log })
	n.steps = maintenance.NewSteps(n.machine, n.pacer, clock)
	return n
}

func (n *node) request(line string) commands.Request {
	r := commands.Request{Proto: wire.RESP2, DBIndex: n.db}
	for arg := range strings.FieldsSeq(line) {
		r.Args = append(r.Args, []byte(arg))
	}
	var err error
	r.Command, err = n.table.Find(r.Args)
	must.OK(n.t, err)
	return r
}

func (n *node) begin(at time.Time) {
	n.index++
	n.machine.Begin(n.index, at.UnixMilli())
}

// do applies the lines of a script, and returns the last reply.
func (n *node) do(script string) string {
	var reply []byte
	for line := range strings.Lines(script) {
		n.begin(n.now)
		reply, _ = n.machine.Apply(n.request(line), 0, nil)
		if strings.HasPrefix(string(reply), "-") {
			n.t.Fatalf("%s: %s", line, reply)
		}
		n.machine.Ready()
	}
	return string(reply)
}

// doNumbered is like do. It replaces # with a number, and % with its last three digits.
func (n *node) doNumbered(script string, number int) {
	script = strings.ReplaceAll(script, "#", strconv.Itoa(number))
	n.do(strings.ReplaceAll(script, "%", strconv.Itoa(number%1000)))
}

// poll runs a read that is not logged.
func (n *node) poll(line string) {
	r := n.request(line)
	if !n.machine.Quiet(r, n.now.UnixMilli()) {
		n.t.Fatalf("%s would be logged", line)
	}
	reply, _, err := n.machine.Read(r, n.now.UnixMilli(), false, nil)
	if err != nil || strings.HasPrefix(string(reply), "-") {
		n.t.Fatalf("%s: %s, %v", line, reply, err)
	}
}

// number returns the integer in a reply that follows a field, or the reply itself if field is "".
func (n *node) number(line, field string) int {
	reply := n.do(line)
	match := regexp.MustCompile(field + `\s*:(\d+)`).FindStringSubmatch(reply)
	if match == nil {
		n.t.Fatalf("%s: no number for %q in %q", line, field, reply)
	}
	number, err := strconv.Atoi(match[1])
	must.OK(n.t, err)
	return number
}

func (n *node) items() int { return n.number("DBSIZE", "") + n.number("XLEN jobs", "") }

// commit logs and applies an entry. clients applies their commands, and returns the number.
func (n *node) commit(clients func() int) {
	args := n.steps.Next(n.now.UnixMilli())
	proposed := n.now // an entry gets its time before the sync
	n.now = n.now.Add(n.sync)
	n.log.Writes, n.log.Took = n.log.Writes+1, n.log.Took+n.sync
	if args != nil {
		before := n.items()
		n.begin(proposed)
		must.OK(n.t, n.machine.ApplyInternal(commands.Request{Args: args}, 0))
		changed := n.items() - before
		took := n.perItem * time.Duration(1+max(changed, -changed))
		n.now, n.took = n.now.Add(took), append(n.took, took)
		n.steps.Ran(args, took)
	}
	if writes := clients(); writes > 0 {
		n.pacer.NoteWrites(writes)
	}
}

// run lets clients send a numbered script at a rate per second, and returns how often they have.
func (n *node) run(d time.Duration, rate float64, script string) (sent int) {
	first := int(n.index)
	for began := n.now; n.now.Sub(began) < d; {
		n.commit(func() int {
			before := sent
			for ; float64(sent) < rate*n.now.Sub(began).Seconds(); sent++ {
				n.doNumbered(script, first+sent+1)
			}
			return sent - before
		})
	}
	return sent
}

// scheduleMany schedules jobs that are due at once.
func (n *node) scheduleMany(stream string, jobs int) {
	for i := range jobs {
		n.do(fmt.Sprintf("XQ.SCHEDULE %s n%d IN 1 * k v", stream, i))
	}
}
