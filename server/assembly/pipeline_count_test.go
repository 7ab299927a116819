package assembly

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

const (
	pipelineUnits = 100
	maxRounds     = 5
)

// unpipelined has the commands that this test does not count, with the reasons. The commands of
// class Barrier are exceptions too, unless they are Stateless: they report or change what other
// commands see.
var unpipelined = map[string]string{
	"WATCH":      "EXEC needs its result",
	"SWAPDB":     "first checks that neither database has a topic",
	"XQ.TOPIC":   "takes several steps",
	"XQ.SHARDS":  "needs a topic, on which it takes several steps",
	"XQ.TRIMMED": "needs a topic, on which it takes several steps",
}

func isException(c *commands.Command) bool {
	return unpipelined[c.Title()] != "" || c.Class == commands.Barrier && !c.Has(commands.Stateless)
}

// eachCommand calls fn with the commands that clients can call, which excludes containers.
func eachCommand(table *commands.Table, fn func(*commands.Command)) {
	for _, c := range table.Commands() {
		if c.Sub == nil {
			fn(c)
		}
		for _, sub := range c.Sub {
			fn(sub)
		}
	}
}

func TestManualNamesTheCommandsThatNeedTheirOwnRound(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/guarantees.md")
	must.OK(t, err)
	_, section, _ := strings.Cut(string(page), "### Commands that need their own round\n")
	words := strings.FieldsFunc(section, func(r rune) bool { return strings.ContainsRune(" ,|\n", r) })
	eachCommand(control.NewTable(), func(c *commands.Command) {
		name, _, _ := strings.Cut(c.Title(), " ")
		if isException(c) && !slices.Contains(words, name) {
			t.Errorf("the page does not name %s", c.Title())
		}
	})
}

// pipelinedUnit is a line of testdata/pipelined.txt.
type pipelinedUnit struct {
	lines   []string
	command *commands.Command // of the last line
	example bool              // the arguments come from the file, and must succeed
}

// pipelinedUnitsOf returns at least one unit for each command that is no exception.
func pipelinedUnitsOf(t *testing.T, table *commands.Table) (units []pipelinedUnit) {
	file, err := os.ReadFile("testdata/pipelined.txt")
	must.OK(t, err)
	covered := map[*commands.Command]bool{}
	for line := range strings.Lines(string(file)) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		u := pipelinedUnit{lines: strings.Split(line, "; "), example: true}
		for _, one := range u.lines {
			var args [][]byte
			for word := range strings.FieldsSeq(one) {
				args = append(args, []byte(word))
			}
			u.command = table.Named(args)
			covered[u.command] = true
		}
		units = append(units, u)
	}
	eachCommand(table, func(c *commands.Command) {
		if !covered[c] && !isException(c) && c.Title() != "QUIT" && c.Title() != "OBJECT FREQ" { // these cannot succeed 100 times
			units = append(units, pipelinedUnit{lines: []string{c.Title()}, command: c, example: c.NeedsPartition()})
		}
	})
	return units
}

// fixtures has the commands that create each kind of key.
var fixtures = map[string][]string{
	"s#": {"SET s# 5"},
	"t#": {"SET t# 5 EX 9000"},
	"h#": {"HSET h# f 5 t 5", "HEXPIRE h# 9000 FIELDS 1 t"},
	"l#": {"RPUSH l# a b"},
	"e#": {"SADD e# a b"},
	"z#": {"ZADD z# 1 a 1 b"},
	"g#": {"GEOADD g# 1 1 a"},
	"p#": {"PFADD p# a"},
	"x#": {"XADD x# 1-1 f v", "XGROUP CREATE x# g 0", "XREADGROUP GROUP g c STREAMS x# >", "XADD x# 2-1 f v"},
	"q#": {
		"XADD q# 1-1 f v", "XGROUP CREATE q# g 0", "XQ.SET q# GROUP g ACKWAIT 9000000 DEADLETTER 5 {q#}.dead HISTORY 9000000",
		"XREADGROUP GROUP g c STREAMS q# >",
	},
}

const libraryOfTests = "#!lua name=tests\n" +
	"redis.register_function('increment', function(keys) return redis.call('incr', keys[1]) end)\n" +
	"redis.register_function{function_name='one', callback=function() return 1 end, flags={'no-writes'}}"

// pipelineCounter counts the log entries of pipelines. Each costs a sync or a Raft round.
type pipelineCounter struct {
	*servertest.Client
	node   *process
	values map[string]string // by their placeholders
}

// pipe sends the lines for each of the numbered units in one write. It returns the first error reply.
func (c *pipelineCounter) pipe(t *testing.T, lines []string, units int) error {
	var all [][]string
	for i := range units {
		for _, line := range lines {
			all = append(all, c.argumentsOf(line, strconv.Itoa(i)))
		}
	}
	must.OK(t, c.Send(all...))
	return firstError(c.Replies(t, len(all)))
}

func firstError(reply any) error {
	list, _ := reply.([]any)
	for _, element := range list {
		if err := firstError(element); err != nil {
			return err
		}
	}
	err, _ := reply.(error)
	return err
}

func (c *pipelineCounter) argumentsOf(line, unit string) []string {
	args := strings.Fields(line)
	for i, arg := range args {
		switch value, known := c.values[arg]; {
		case known:
			args[i] = value
		case arg == "@library#":
			args[i] = fmt.Sprintf("#!lua name=library%s\nredis.register_function('f%[1]s', function() end)", unit)
		default:
			args[i] = strings.ReplaceAll(strings.ReplaceAll(arg, "#", unit), "~", " ")
		}
	}
	return args
}

// reset empties the node, and creates what the given number of units need.
func (c *pipelineCounter) reset(t *testing.T, u pipelinedUnit, units int) {
	redis, err := os.ReadFile("../../rdb/testdata/stream_small.dump")
	must.OK(t, err)
	c.values = map[string]string{"@tests": libraryOfTests, "@redis": string(redis)}
	must.OK(t, c.pipe(t, []string{"FLUSHALL", "FUNCTION FLUSH", "SCRIPT FLUSH", "FUNCTION LOAD @tests", "HIMPORT PREPARE fields f"}, 1))
	replies := c.Exchange(t,
		"XADD source 7-1 f v", "DUMP source", "XTRIM source MAXLEN 0", "DUMP source", "FUNCTION DUMP",
		"SCRIPT LOAD return(redis.call('incr',KEYS[1]))", "SCRIPT LOAD return(redis.call('get',KEYS[1]))")
	for name, i := range map[string]int{"@stream": 1, "@empty": 3, "@functions": 4, "@script": 5, "@reader": 6} {
		c.values[name] = fmt.Sprint(replies[i])
	}
	for key, lines := range fixtures {
		if slices.Contains(strings.Fields(strings.Join(u.lines, " ")), key) {
			must.OK(t, c.pipe(t, lines, units))
		}
	}
}

// check counts the log entries of a pipeline in which each unit follows the given lines.
func (c *pipelineCounter) check(t *testing.T, u pipelinedUnit, before ...string) {
	c.reset(t, u, pipelineUnits)
	began := c.node.applied()
	if err := c.pipe(t, append(before, u.lines...), pipelineUnits); err != nil && u.example {
		t.Errorf("%v after %v: %v", u.lines, before, err)
	}
	if rounds := c.node.applied() - began; rounds > maxRounds {
		t.Errorf("%v after %v took %d log entries, want at most %d", u.lines, before, rounds, maxRounds)
	}
}

// checkChanges verifies that the example of a write changes the state.
func (c *pipelineCounter) checkChanges(t *testing.T, u pipelinedUnit) {
	c.reset(t, u, 1)
	last := len(u.lines) - 1
	must.OK(t, c.pipe(t, u.lines[:last], 1))
	before := fmt.Sprint(c.Exchange(t, "DEBUG DIGEST", "FUNCTION LIST"))
	must.OK(t, c.pipe(t, u.lines[last:], 1))
	if after := fmt.Sprint(c.Exchange(t, "DEBUG DIGEST", "FUNCTION LIST")); after == before {
		t.Errorf("%v changes nothing", u.lines)
	}
}

func onePartition(c *config.Config) { c.Partitions, c.EnableDebugCommand = 1, config.DebugYes }

func TestPipelineOfAnyCommandSharesItsSyncs(t *testing.T) {
	suite.Heavy(t, suite.Gate, "sends 100,000 commands; TestPipelineSharesItsRounds has the main cases")
	p := start(t, newDisk(), onePartition)
	c := &pipelineCounter{Client: dial(t, p), node: p}
	for _, u := range pipelinedUnitsOf(t, control.NewTable()) {
		if u.command.Flags&commands.Write != 0 {
			c.checkChanges(t, u)
		}
		c.check(t, u, "XADD log * f v")
		if u.command.NeedsPartition() || u.command.Has(commands.Stateless) {
			c.check(t, u, "MULTI", "XADD log * f v", "EXEC")
		}
	}
}

func TestPipelineOfAnyCommandSharesItsRounds(t *testing.T) {
	suite.Heavy(t, suite.Gate, "sends 100,000 commands; TestPipelineSharesItsRounds has the main cases")
	servertest.InVirtualTime(t, func(t *testing.T) {
		cluster := newClockCluster(t, 3)
		cluster.configure = onePartition
		cluster.start()
		for i, u := range pipelinedUnitsOf(t, control.NewTable()) {
			n := cluster.nodes[i%3]
			c := &pipelineCounter{Client: n.Client, node: n.process}
			c.check(t, u, "XADD log * f v")
		}
	})
}
