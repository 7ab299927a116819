package workers

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

const (
	nodePackage   = "../../clients/node"
	pythonPackage = "../../clients/python"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 4 && os.Args[1] == goDriverArgument {
		if err := runGoDriver(os.Args[2], os.Args[3]); err != nil {
			log.Fatal(err)
		}
		return
	}
	waittest.RaiseParallelism()
	os.Exit(node.Tests{M: m}.Run())
}

// settings is the argument of a driver. A group setting with the zero value is not named.
type settings struct {
	URL         string    `json:"url,omitempty"`
	Sentinel    *sentinel `json:"sentinel,omitempty"`
	Stream      string    `json:"stream"`
	Group       string    `json:"group,omitempty"`
	Handler     string    `json:"handler,omitempty"`
	Concurrency int       `json:"concurrency,omitempty"`
	DrainMs     int       `json:"drainMs,omitempty"`
	AckWaitMs   int       `json:"ackWaitMs,omitempty"`
	MaxAttempts int       `json:"maxAttempts,omitempty"`
	BackoffMs   []int     `json:"backoffMs,omitempty"`
	OrderBy     string    `json:"orderBy,omitempty"`
	Batch       int       `json:"batch,omitempty"`
	Exclusive   bool      `json:"exclusive,omitempty"`

	HistoryMs         int    `json:"historyMs,omitempty"`
	TimeoutMs         int    `json:"timeoutMs,omitempty"`
	AddTimeoutMs      int    `json:"addTimeoutMs,omitempty"`
	CA                string `json:"ca,omitempty"` // the path of a PEM file
	PriorityBy        string `json:"priorityBy,omitempty"`
	FairBy            string `json:"fairBy,omitempty"`
	Rate              []int  `json:"rate,omitempty"` // jobs, and ms
	PerShard          bool   `json:"perShard,omitempty"`
	RetentionMaxAgeMs int    `json:"retentionMaxAgeMs,omitempty"`
	Telemetry         bool   `json:"telemetry,omitempty"`
	Typed             bool   `json:"typed,omitempty"`
	Parses            bool   `json:"parses,omitempty"` // with Typed, a package runs a plain Worker that parses the jobs
	Filter            string `json:"filter,omitempty"` // a pattern for the field customer, or "unset"
	Reports           bool   `json:"-"`                // millrace consume reports progress and results, as the packages always do

	ReplaceFilter bool     `json:"replaceFilter,omitempty"`
	Fair          bool     `json:"fair,omitempty"`
	TenantLimit   int      `json:"tenantLimit,omitempty"`
	Types         []string `json:"types,omitempty"` // those that a typed worker registers; empty for all
}

type sentinel struct {
	Name      string   `json:"name"`
	Addresses []string `json:"addresses"`
	Password  string   `json:"password"`
}

// request is a line of input in the mode "add".
type request struct {
	Fields   map[string]any `json:"fields"`
	ID       string         `json:"id,omitempty"`
	DelayMs  int            `json:"delayMs,omitempty"`
	Cron     string         `json:"cron,omitempty"`
	TimeZone string         `json:"timeZone,omitempty"`
	EveryMs  int            `json:"everyMs,omitempty"`
	Op       string         `json:"op,omitempty"`
	Count    int            `json:"count,omitempty"`

	Type     string `json:"type,omitempty"`
	Data     string `json:"data,omitempty"` // JSON
	Key      string `json:"key,omitempty"`
	Unique   string `json:"unique,omitempty"`
	Priority int    `json:"priority,omitempty"`
	Tenant   string `json:"tenant,omitempty"`

	Steps  []workflowStep `json:"steps,omitempty"`
	Action string         `json:"action,omitempty"`
}

// driver is a worker under test, and the producer that belongs to it.
type driver struct {
	name    string
	handler string                      // Python's kind of handler
	program func(t *testing.T) []string // skips the test without its tools; nil for the command line
}

var (
	consume     = driver{name: "consume"}
	nodeJS      = driver{name: "node", program: nodeDriver}
	pythonPlain = driver{name: "python", program: pythonDriver, handler: "plain"}
	pythonAsync = driver{name: "python-async", program: pythonDriver, handler: "async"}
	goLibrary   = driver{name: "go", program: goDriver}
	drivers     = []driver{consume, nodeJS, pythonPlain, pythonAsync}
)

func (d driver) isPackage() bool { return d.program != nil }

func (d driver) isGo() bool { return d.name == "go" }

// command returns the command for the mode "work" or "add".
func (d driver) command(t *testing.T, mode string, s settings) *exec.Cmd {
	switch {
	case d.isPackage():
		s.Handler = d.handler
		program := d.program(t)
		return exec.Command(program[0], slices.Concat(program[1:], []string{mode, jsonOf(t, s)})...)
	case mode == "add":
		return exec.Command(node.Program(t), "produce", s.Stream, "--url", s.URL, "--format", "json")
	}
	track(t, "testdata/handler.sh")
	args := []string{"consume", s.Stream, "--url", s.URL, "--group", s.Group, "--exec", "testdata/handler.sh"}
	for flag, value := range map[string]string{
		"--concurrency":  fmt.Sprint(s.Concurrency),
		"--drain":        fmt.Sprint(s.DrainMs, "ms"),
		"--ack-wait":     fmt.Sprint(s.AckWaitMs, "ms"),
		"--max-attempts": fmt.Sprint(s.MaxAttempts),
		"--history":      fmt.Sprint(s.HistoryMs, "ms"),
		"--timeout":      fmt.Sprint(s.TimeoutMs, "ms"),
		"--ca-cert":      s.CA,
		"--order-by":     s.OrderBy,
		"--batch":        fmt.Sprint(s.Batch),
		"--progress":     fmt.Sprint(s.Reports),
		"--result":       fmt.Sprint(s.Reports),
		"--exclusive":    fmt.Sprint(s.Exclusive),
	} {
		if !slices.Contains([]string{"", "0", "0ms", "false"}, value) {
			args = append(args, flag+"="+value)
		}
	}
	if s.Filter != "" {
		args = append(args, "--filter=customer="+s.Filter, fmt.Sprint("--replace-filter=", s.ReplaceFilter))
	}
	if s.BackoffMs != nil {
		args = append(args, fmt.Sprintf("--backoff=%dms,%dms", s.BackoffMs[0], s.BackoffMs[1]))
	}
	return exec.Command(node.Program(t), args...)
}

func jsonOf(t *testing.T, value any) string {
	text, err := json.Marshal(value)
	must.OK(t, err)
	return string(text)
}

// errorsPage has the table against which the packages test their lists of error codes.
const errorsPage = "../../docs/reference/errors.md"

func goDriver(t *testing.T) []string {
	suite.Heavy(t, suite.Gate, "the library has tests of its own")
	self, err := os.Executable()
	must.OK(t, err)
	return []string{self, goDriverArgument}
}

func nodeDriver(t *testing.T) []string {
	suite.Heavy(t, suite.Gate, "needs Node.js; millrace consume runs the same scenarios")
	suite.Uncached()
	track(t, nodePackage+"/*.json", nodePackage+"/src/*", nodePackage+"/test/*", errorsPage)
	_, missing := exec.LookPath("npm")
	if _, err := os.Stat(nodePackage + "/node_modules"); err != nil || missing != nil {
		suite.Missing(t, "needs npm, and the modules that clients/install installs")
	}
	must.OK(t, buildNodePackage())
	return []string{"node", nodePackage + "/test/driver.mjs"}
}

// buildNodePackage compiles the package if a source is newer than the build.
var buildNodePackage = sync.OnceValue(func() error {
	built, err := os.Stat(nodePackage + "/dist/index.js")
	sources, _ := filepath.Glob(nodePackage + "/src/*") // the pattern is valid
	isNewer := func(source string) bool {
		info, err := os.Stat(source)
		return err != nil || info.ModTime().After(built.ModTime())
	}
	if err == nil && !slices.ContainsFunc(sources, isNewer) {
		return nil
	}
	_, err = output(nodePackage, "npm", "run", "build")
	return err
})

func pythonDriver(t *testing.T) []string {
	return append(pythonWithSources(t), pythonPackage+"/tests/driver.py")
}

// pythonWithSources returns the command for an interpreter that imports the package from the checkout.
func pythonWithSources(t *testing.T) []string {
	suite.Heavy(t, suite.Gate, "needs Python; millrace consume runs the same scenarios")
	track(t, pythonPackage+"/src/millrace/*.py", pythonPackage+"/tests/*.py", pythonPackage+"/README.md", errorsPage)
	python := suite.Python(t)
	// Without -B, new bytecode files would invalidate the cached result of go test.
	return []string{"env", "PYTHONPATH=" + pythonPackage + "/src", python, "-B"}
}

// track accesses files that only child processes read, so that go test reruns after they change.
func track(t *testing.T, patterns ...string) {
	for _, pattern := range patterns {
		files, err := filepath.Glob(pattern)
		must.OK(t, err)
		must.OK(t, suite.Track(files...))
	}
}

// output runs a program in a directory. Its error includes the output.
func output(dir string, args ...string) (string, error) {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), nil
}

func mustRun(t *testing.T, dir string, args ...string) string {
	t.Helper()
	out, err := output(dir, args...)
	must.OK(t, err)
	return out
}
