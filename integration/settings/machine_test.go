package settings

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/observe/streamstats"
)

// machine is a partition that is its own leader. It keeps a transcript.
type machine struct {
	*commands.Machine
	t          *testing.T
	table      *commands.Table
	packer     *commandstest.Packer
	index      uint64
	now        int64
	transcript []string
}

func newMachine(t *testing.T, table *commands.Table, seed uint64) *machine {
	m := &machine{t: t, table: table, packer: commandstest.NewPacker(seed), now: commandstest.CoreTime}
	m.Machine = commands.NewMachine(table, 1, slog.New(slog.DiscardHandler))
	m.AtLevel(table.Level())
	m.packer.Shared = true
	return m
}

func (m *machine) fail(format string, args ...any) {
	m.t.Helper()
	m.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), strings.Join(m.transcript, "\n"))
}

func (m *machine) begin() {
	m.index++
	m.Begin(m.index, m.now)
}

// query runs a command that the transcript omits, and returns the reply as transcripts show it.
func (m *machine) query(line string) string {
	r := commands.Request{Args: commands.ArgsOf(strings.Fields(line)), Proto: wire.RESP2}
	var err error
	if r.Command, err = m.table.Find(r.Args); err != nil {
		m.fail("%s: %v", line, err)
	}
	m.begin()
	reply, _ := m.Apply(r, 0, nil)
	m.Ready()
	text, _, err := commandstest.Render(reply)
	if err != nil {
		m.fail("%s: %v", line, err)
	}
	return text
}

// do runs a command. The only error that it returns is FULL.
func (m *machine) do(format string, args ...any) string {
	line := fmt.Sprintf(format, args...)
	reply := m.query(line)
	m.transcript = append(m.transcript, line+" => "+reply)
	if strings.HasPrefix(reply, "-") && !isFull(reply) {
		m.fail("the last command has failed")
	}
	return reply
}

func isFull(reply string) bool { return strings.HasPrefix(reply, "-FULL") }

// advance moves the clock, runs the maintenance that is then due, and moves entries to disk.
func (m *machine) advance(ms int64) {
	m.now += ms
	m.transcript = append(m.transcript, fmt.Sprint("PASS ", ms))
	for steps := 0; ; steps++ {
		args := m.Maintenance(m.now)
		if args == nil {
			break
		}
		m.begin()
		if err := m.ApplyInternal(commands.Request{Args: args}, 0); err != nil || steps > 1000 {
			m.fail("step %d of maintenance, %q: %v", steps, args, err)
		}
	}
	m.begin()
	m.packer.Stir(m.Machine)
}

// health returns the warnings about streams and groups.
func (m *machine) health() []overview.Finding {
	o := stats.StreamOptions{Now: m.now, FixedLimits: true, MayLag: func(string) time.Duration { return time.Minute }}
	r := overview.Report{Standalone: true, Nodes: []overview.Node{{State: "up", Known: true}}}
	r.GroupWarnings = streamstats.Views{m.View()}.GroupWarnings(o)
	r.Evaluate()
	return r.Findings
}
