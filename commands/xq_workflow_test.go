package commands_test

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// addStep returns the command that adds a step. A trailing "!" of the name stands for ALWAYS.
func addStep(name string, after ...string) string {
	name, always := strings.CutSuffix(name, "!")
	parts := strings.Split(name, "/")
	words := append([]string{"XQ.SCHEDULE jobs", name, "AFTER g", fmt.Sprint(len(after))}, after...)
	if always {
		words = append(words, "ALWAYS")
	}
	return strings.Join(append(words, "* type", parts[len(parts)-2]), " ")
}

// addedBy returns the name of a step that the handler of another adds to workflow w.
func addedBy(parent, jobType string) string {
	sum := sha256.Sum256([]byte(parent))
	return fmt.Sprintf("w/~%x/%s/0", sum[:8], jobType)
}

const (
	flowInfo    = "XQ.WORKFLOW INFO jobs w => "
	flowSteps   = "XQ.WORKFLOW STEPS jobs w => "
	flowCancel  = "XQ.WORKFLOW CANCEL jobs w => 1\nPASS 0"
	flowDLQ     = "XQ.ALTER jobs GROUP g DEADLETTER 1 {jobs}.dead"
	flowRedrive = "XQ.REDRIVE {jobs}.dead jobs g - + => "
	killA       = "R w => #a\nXQ.NACK jobs g w FATAL IDS 1 #a ERROR broken\nPASS 0"
)

// flowChain adds a, b after it, and a cleanup after b.
var flowChain = strings.Join([]string{addStep("w/a/0"), addStep("w/b/0", "w/a/0"), addStep("w/z/0!", "w/b/0"), "PASS 0"}, "\n")

func TestAWorkflowIsOneThing(t *testing.T) {
	for name, lines := range map[string][]string{
		"it runs to its end, and stays for HISTORY": {flowQueue, flowChain,
			flowInfo + `"id", "w", "group", "g", "state", "running"`,
			flowInfo + `"steps", 3, "counts", ["active", 3, "blocked", 0`,
			`XQ.WORKFLOW LIST jobs => ["0", [["id", "w"
			XQ.WORKFLOW LIST jobs BLOCKED => ["0", []]
			R w => #a
			XQ.JOB jobs g #a => "name", "w/a/0", "workflow", "w"]
			XQ.JOBS jobs g running => "name", "w/a/0", "workflow", "w", "cursor"
			XQ.JOB jobs g NAME w/b/0 => "name", "w/b/0", "workflow", "w"`,
			flowSteps + `"name", "w/a/0", "type", "a", "state", "running", "id", "#a", "always", 0, "attempts", 1`,
			flowSteps + `"blocked-by", nil, "after", ["w/b/0"]]]]`,
			"XACK jobs g #a\nR w => #b\nXACK jobs g #b\nR w => #c\nXACK jobs g #c",
			flowInfo + `"state", "done"`, `XQ.WORKFLOW LIST jobs => ["0", []]
			XQ.WORKFLOW CANCEL jobs w => 0
			PASS 590000`, addStep("w/a/0") + " => 0", "PASS 20000", flowInfo + "-NOWORKFLOW", addStep("w/a/0") + " => 1"},
		"only its own names match": {flowQueue, addStep("w/a/0"), addStep("w7/a/0"), addStep("w/x/a/0"), addStep(addedBy("w/a/0", "a")),
			addStep("w/~short/a/0"), "XQ.SCHEDULE jobs w/2026/12 AFTER g 0 * type bill\nXQ.SCHEDULE jobs w/a/1 IN 9000 * type a",
			"XQ.SCHEDULE jobs w/p%2Fq/0 AFTER g 0 * type p/q", flowInfo + `"steps", 3`, flowSteps + `"type", "p/q"`,
			`XQ.WORKFLOW INFO jobs w/x => "steps", 1
			XQ.JOB jobs g NAME w/2026/12 => "name", "w/2026/12"]
			XQ.WORKFLOW LIST jobs COUNT 2 => ["6f772f78", [["id", "w", "group"
			XQ.WORKFLOW LIST jobs CURSOR 6f772f78 => ["0", [["id", "w/~short"`},
		"a dead step blocks it until it is redriven": {flowQueue, flowDLQ, addStep("w/a/0"), addStep("w/b/0", "w/a/0"), addStep("v/a/0"), "PASS 0", killA,
			flowInfo + `"state", "blocked"`, flowInfo + `"dead-letter-queue", "{jobs}.dead"`, flowSteps + `"state", "blocked"`,
			`XQ.WORKFLOW STEPS jobs w FAILED => "error", "broken", "progress", nil, "dead-id", "
			XQ.WORKFLOW LIST jobs COUNT 1 => ["6277", [["id", "w"
			XQ.WORKFLOW LIST jobs CURSOR 6277 => ["0", [["id", "v"
			XQ.WORKFLOW FORGET jobs w => has not ended
			XDEL jobs #a
			PASS 700000
			XQ.JOB jobs g NAME w/a/0 => "state", "dead"`,
			flowRedrive + "1]", "PASS 0", flowInfo + `"state", "running"`, `XQ.JOB jobs g #c => "name", "w/a/0"`},
		"a deleted step leaves it incomplete": {flowQueue, addStep("w/a/0"), "PASS 0\nXDEL jobs #a", flowInfo + `"state", "incomplete"`},
		"a dead step can be cancelled alone": {flowQueue, flowDLQ, addStep("w/a/0"), addStep("w/b/0", "w/a/0"), "PASS 0", killA,
			"XQ.CANCEL jobs w/a/0 => 1", flowInfo + `"state", "running"`, "PASS 0", flowInfo + `"state", "incomplete"`, flowRedrive + "0]"},
		"its cleanup waits for the handlers": {flowQueue, flowChain, "R w => #a", flowCancel,
			flowInfo + `"state", "cancelling"`, flowSteps + `"state", "cancelling"`, `XQ.JOB jobs g NAME w/b/0 => "cancelled"
			XQ.TOUCH jobs g w IDS 1 #a => [-1]
			XLEN jobs => 0
			XACK jobs g #a => 0
			PASS 0
			R w => #b
			XRANGE jobs - + => ["type", "z", "failed:w/b/0", "cancelled"]`,
			addStep("w/a/0") + " => -CANCELLED", addStep("w/c/0!") + " => -CANCELLED", addStep(addedBy("w/a/0", "c")) + " => -CANCELLED",
			addStep(addedBy("w/z/0", "c")) + " => 1", addStep(addedBy(addedBy("w/z/0", "c"), "d")) + " => 1",
			"PASS 0\nALL w\nXACK jobs g #b #c 9000000000000-4 => 3", flowInfo + `"state", "cancelled"`,
			addStep("w/a/0") + " => -CANCELLED", "XQ.WORKFLOW FORGET jobs w => OK", flowInfo + "-NOWORKFLOW", addStep("w/a/0") + " => 1"},
		"a crashed worker delays the cleanup until ACKWAIT": {flowQueue, flowChain, "R w => #a", flowCancel,
			"PASS 700000\nXREADGROUP GROUP g other TYPES 1 z STREAMS jobs >\nPASS 0\nR w => #b"},
		"no step overtakes its cancellation": {flowQueue, flowChain, "R w => #a\nXQ.WORKFLOW CANCEL jobs w => 1\nXACK jobs g #a => 1\nXLEN jobs => 1",
			"PASS 0", `XRANGE jobs #b + => [["#b", ["type", "z"`},
		"its dead steps end with its cancellation": {flowQueue, flowDLQ, addStep("w/a/0"), addStep("w/b/0", "w/a/0"), "PASS 0", killA,
			"XQ.WORKFLOW CANCEL jobs w => 1", flowRedrive + "0]", "PASS 0", flowRedrive + "0]",
			flowInfo + `"state", "cancelled"`, flowInfo + `"dead", 1, "done", 0, "cancelled", 1`, `XQ.WORKFLOW STEPS jobs w FAILED => ["0", []]`},
		"a cleanup that dies ends it too": {flowQueue, flowDLQ, addStep("w/z/0!"), "PASS 0", flowCancel, killA, flowInfo + `"state", "cancelled"`},
		"it can be cancelled before the first worker": {flowChain, flowCancel, `XRANGE jobs - + => [["#b", ["type", "z"`,
			`XQ.JOB jobs g NAME w/a/0 ORNEW => "cancelled"`},
		"it is not forgotten while other jobs wait for it": {flowQueue, addStep("w/a/0"), "XQ.SCHEDULE jobs t IN 9000 * k v",
			"XQ.SCHEDULE jobs j AFTER g 2 w/a/0 t * k v\nPASS 0\nR w\nXACK jobs g #a\nXQ.WORKFLOW FORGET jobs w => other jobs still wait"},
		"a later step gets a result from the history": {flowQueue, addStep("w/a/0"), "PASS 0\nR w\nXQ.ACK jobs g #a fine",
			addStep("w/b/0", "w/a/0"), `PASS 0
			XRANGE jobs #b + => "after:w/a/0", "fine"
			PASS 700000
			XQ.JOB jobs g #a => "state", "done"
			XQ.JOB jobs g NAME w/a/0 => "result-dropped", 1`, addStep("w/a/0") + " => 0", addStep("w/c/0", "w/a/0"), `PASS 0
			XRANGE jobs #c + => "dropped:w/a/0"`},
		"errors": {flowQueue, addStep("w/a/0"), `XQ.WORKFLOW INFO none w => -NOWORKFLOW no workflow 'w' in the stream 'none'
			XQ.WORKFLOW CANCEL jobs v => -NOWORKFLOW
			XQ.WORKFLOW INFO jobs w/a/0 => it is a step of workflow 'w'
			XQ.WORKFLOW LIST none => ["0", []]
			XQ.WORKFLOW INFO jobs w BLOCK => only BLOCK milliseconds
			XQ.WORKFLOW STEPS jobs w CURSOR x => invalid cursor
			XQ.WORKFLOW STEPS jobs w BLOCKED => syntax error
			PASS 0
			XQ.SCHEDULE jobs w/a/0 IN 0 * k v => belongs to a step`},
	} {
		t.Run(name, func(t *testing.T) {
			m := playFlow(t)
			for line := range strings.Lines(flowIDs.Replace(strings.Join(lines, "\n"))) {
				m.expect(t, line)
				must.OK(t, m.machine.State().Check())
				m.restore(t)
			}
		})
	}
}

func TestDependentsOfACancelledJobWaitForItsWorker(t *testing.T) {
	playFlow(t, flowQueue, flowJobs, `XQ.SCHEDULE jobs d AFTER g 1 c ALWAYS * k d
		R w => #a
		XQ.ABORT jobs #a => [1]
		XQ.SCHEDULE jobs e AFTER g 1 a ALWAYS * k e
		PASS 0
		XLEN jobs => 0
		XQ.NACK jobs g w SILENT IDS 1 #a
		PASS 0
		XQ.JOB jobs g NAME c => "cancelled"
		XLEN jobs => 2`)
}

func TestAnAcknowledgmentReleasesASmallStep(t *testing.T) {
	large := strings.Repeat("r", 8<<10)
	for _, row := range []struct {
		level  uint32
		used   int64
		result string
		length string
	}{{feature.Newest, 1, "r", "2"}, {feature.Newest, 1, large, "1"}, {feature.Newest, 90, "r", "1"}, {feature.PromptRelease - 1, 1, "r", "1"}} {
		m := playFlow(t)
		m.setLevel(row.level)
		m.machine.WatchMemory(func() (int64, int64) { return row.used, 100 })
		m.expect(t, flowIDs.Replace(flowQueue+"\n"+flowJobs+"\nR w\nXQ.ACK jobs g #a "+row.result+"\nXLEN jobs => "+row.length+"\nPASS 0\nXLEN jobs => 2"))
	}
}

func TestAWorkflowOfLevel9IsTrackedAtLevel10(t *testing.T) {
	for name, change := range map[string]string{
		"a release":      "XACK jobs g #b\nPASS 0",
		"an addition":    addStep(addedBy("w/b/0", "c")),
		"a cancellation": flowCancel,
	} {
		t.Run(name, func(t *testing.T) {
			m := playFlow(t)
			m.setLevel(feature.WholeWorkflows - 1)
			m.expect(t, flowIDs.Replace(flowQueue+"\n"+flowChain+"\nR w\nXACK jobs g #a\nPASS 0\nR w"))
			m.lacks(t, flowIDs.Replace("XQ.JOB jobs g #b"), `"name"`)
			m.expect(t, flowInfo+"is not available yet\nXQ.WORKFLOW LIST jobs => is not available yet")

			m.expect(t, "PASS 5000")
			m.setLevel(feature.Newest)
			m.expect(t, flowIDs.Replace(`XQ.JOB jobs g #b => "name", "w/b/0", "workflow", "w"`+"\n"+change))
			for _, step := range []string{`"w/a/0", "type", "a", "state", "done"`, `"w/b/0", "type"`, `"w/z/0", "type"`} {
				m.expect(t, flowSteps+step)
			}
			must.OK(t, m.machine.State().Check())
		})
	}
}

func TestAnIdleStreamTracksItsWorkflowsWhenTheLevelRises(t *testing.T) {
	m := playFlow(t)
	m.setLevel(feature.WholeWorkflows - 1)
	m.expect(t, flowQueue+"\n"+flowChain+"\nPASS 5000")

	m.setLevel(feature.Newest)
	m.expect(t, "PASS 0\n"+flowInfo+`"steps", 3`)
}

// runSteps acknowledges the next n jobs with a result.
func (m *queueMachine) runSteps(n int, result string) {
	for _, id := range regexp.MustCompile(`"(\d+-\d+)"`).FindAllStringSubmatch(m.do("XREADGROUP", "GROUP", "g", "w", "COUNT", fmt.Sprint(n), "STREAMS", "jobs", ">"), -1) {
		m.do("XQ.ACK", "jobs", "g", id[1], result)
	}
}

func TestAFullHistoryKeepsTheStepsOfAnUnfinishedWorkflow(t *testing.T) {
	const steps = 200
	m := playFlow(t, flowQueue, "XQ.ALTER jobs GROUP g HISTORYBYTES 2048")
	for i := range steps {
		m.expect(t, addStep(fmt.Sprint("w/a/", i)))
	}
	m.expect(t, "PASS 0")
	m.runSteps(steps-1, strings.Repeat("r", 500))
	m.expect(t, "PASS 2000\n"+addStep("w/a/0")+` => 0
		XQ.JOB jobs g NAME w/a/0 => "state", "done"`)

	m.runSteps(1, "")
	m.expect(t, "PASS 2000\n"+flowInfo+`"state", "done"`+"\n"+addStep("v/a/0")+"\nPASS 0")
	m.runSteps(1, "")
	m.expect(t, "PASS 2000\n"+flowInfo+"-NOWORKFLOW\nXQ.WORKFLOW INFO jobs v => done\nPASS 700000")
	if m.jobs().Workflows() != nil {
		t.Error("the stream still has a graph")
	}
}

func TestALargeWorkflowIsCancelledAndForgottenInSteps(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	const pairs = 3000
	m := playFlow(t, flowQueue)
	for i := range pairs {
		m.expect(t, addStep(fmt.Sprint("w/a/", i))+"\n"+addStep(fmt.Sprint("w/b/", i), fmt.Sprint("w/a/", i)))
	}
	m.allLogged()
	m.packer = commandstest.NewPacker(1)
	m.offloadJobs(commands.BlockBytes)

	m.expect(t, "XQ.WORKFLOW CANCEL jobs w => 1\nXLEN jobs => 3000")
	if steps := m.maintainWithPreloads(t); steps < 10 {
		t.Errorf("the cancellation took %d steps", steps)
	}
	m.expect(t, flowInfo+`"cancelled", 6000`+"\nXLEN jobs => 0\nXQ.WORKFLOW FORGET jobs w => OK\n"+addStep("w/b/9")+" => -TRYAGAIN")
	m.allLogged()
	m.expect(t, addStep("w/b/9")+" => 1")
}

// copyingFlow returns a machine in which 400 jobs have just become ready, each with a copy of a large result.
func copyingFlow(t *testing.T) *queueMachine {
	m := playFlow(t, flowQueue, "XQ.SCHEDULE jobs a AFTER g 0 * k a\nPASS 0\nR w")
	for i := range 400 {
		m.expect(t, fmt.Sprintf("XQ.SCHEDULE jobs b%d AFTER g 1 a * k b%[1]d", i))
	}
	m.expect(t, flowIDs.Replace("XQ.ACK jobs g #a "+strings.Repeat("r", 64<<10)))
	return m
}

func TestAReleaseOfCopiesWaitsForTieredStorage(t *testing.T) {
	m := copyingFlow(t)
	behind := true
	m.machine.WatchPacking(func(int64) bool { return behind })
	m.expect(t, "PASS 0\nXLEN jobs => 33\nPASS 500\nXLEN jobs => 33\nPASS 500\nXLEN jobs => 49")

	behind = false
	m.expect(t, "PASS 0\nXLEN jobs => 401")
}

func TestAReleaseWaitsOnlyForDeliverableEntriesAndWhileMemoryIsScarce(t *testing.T) {
	m := copyingFlow(t)
	used := int64(90)
	m.machine.WatchMemory(func() (int64, int64) { return used, 100 })
	m.expect(t, flowIDs.Replace(`XQ.ALTER jobs GROUP g ORDERBY k
		XADD jobs #b k b0
		R w => #b
		XQ.NACK jobs g w FAIL IDS 1 #b DELAY 500000
		~
		~
		XLEN jobs => 4
		XRANGE jobs 9000000000000-4 + => "b1"`))

	used = 42
	m.expect(t, "PASS 0\nXLEN jobs => 402")
}

// BenchmarkWorkflow adds two stages of steps, and runs them. Each of the second waits for some of the first.
func BenchmarkWorkflow(b *testing.B) {
	for _, shape := range []struct{ width, dependencies int }{{5000, 1}, {447, 447}} {
		b.Run(fmt.Sprintf("width=%d/dependencies=%d", shape.width, shape.dependencies), func(b *testing.B) {
			var first []string
			var adds [][]string
			for i := range shape.width {
				first = append(first, fmt.Sprint("w/a/", i))
				adds = append(adds, strings.Fields(addStep(first[i])))
			}
			for i := range shape.width {
				from := min(i, shape.width-shape.dependencies)
				adds = append(adds, strings.Fields(addStep(fmt.Sprint("w/b/", i), first[from:from+shape.dependencies]...)))
			}

			var adding time.Duration
			for b.Loop() {
				m := &queueMachine{applier: applierAt(feature.Newest)}
				m.do("XGROUP", "CREATE", "jobs", "g", "0", "MKSTREAM")
				m.do("XQ.SET", "jobs", "GROUP", "g", "ACKWAIT", "600000", "HISTORY", "600000")
				began := time.Now()
				for _, add := range adds {
					m.applier.do(add...)
				}
				adding += time.Since(began)

				for range 2 {
					m.pass(0)
					m.runSteps(shape.width, "r")
				}
			}
			b.ReportMetric(adding.Seconds()*1000/float64(b.N), "ms/add")
		})
	}
}
