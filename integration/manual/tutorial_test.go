//go:build gate

package manual

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Values of EXPORTS_ROW_SECONDS. A stalled worker keeps each job at its first row, so the test never
// races with a running job.
const (
	fastRows    = "0"
	stalledRows = "3600"
)

// Follows docs/build/tutorial.md in a browser, and runs each of its "$" command lines. The steps that
// need a running job come first. Attempt numbers are lower bounds: a starved worker can miss ACKWAIT.
func TestTutorial(t *testing.T) {
	suite.Heavy(t, suite.Gate, "starts a browser and Python, and waits for ACKWAIT")
	t.Parallel()
	tu := newTutorial(t)
	worker := tu.startWorker(stalledRows)
	tu.start("python app.py").waitForOutput("Open " + tu.Base)

	tu.retryAndCancel(worker)
	tu.killWorker(worker)
	tu.repairDeadLetter()
	tu.schedule()
	tu.sendBadRequests()

	for _, line := range regexp.MustCompile(`(?m)^    \$ (.+)$`).FindAllStringSubmatch(tu.page, -1) {
		if !tu.ran[line[1]] {
			t.Errorf("the test does not run this command of the tutorial: %s", line[1])
		}
	}
}

func (tu *tutorial) retryAndCancel(worker *tutorialProgram) {
	tu.Open("/")
	tu.Click("[name=outage]")
	id := tu.export()
	tu.waitForMatch(`running, attempt [2-5], row 1 of 30`)
	worker.waitForOutput("ConnectionError: simulated database outage")

	tu.Press("Cancel")
	tu.WaitForText("cancelled")
	worker.waitForOutput("job " + id + ": stopped")
	tu.expectResponse("GET", "/reports/"+id+".csv", "404 ")
}

func (tu *tutorial) killWorker(worker *tutorialProgram) {
	tu.Open("/")
	tu.export()
	tu.WaitForText("row 1 of 30")
	tu.Do(chromedp.Reload())
	tu.WaitForText("row 1 of 30")
	tu.CheckLayout("exports-running")

	tu.run("kill -9 WORKER_PID", "WORKER_PID", worker.pid)
	tu.WaitForText("retrying")
	tu.startWorker(fastRows)
	tu.expectDownload(tu.salesReport())
	tu.Shoot("exports-done")
}

func (tu *tutorial) repairDeadLetter() {
	tu.Open("/")
	tu.Set("[name=dataset]", "refunds")
	id := tu.export()
	tu.WaitForText("dead")
	tu.expect(tu.run("millrace dlq list exports"), id)
	tu.expect(tu.run("millrace job show exports JOB_ID", "JOB_ID", id), tu.quoted("The error contains `(.+?)`"))

	tu.run("sed -i.bak s/forty/40/ data/refunds.csv")
	tu.run("millrace dlq redrive exports --group workers")
	tu.Do(chromedp.Reload())
	tu.expectDownload("region,total\neast,15\nnorth,65\nsouth,65\nwest,20\n")
	tu.run("millrace stream set '{exports}.dead' --max-age 30d")
}

func (tu *tutorial) schedule() {
	tu.run("python schedule.py")
	tu.expect(tu.run("millrace schedule list exports"), "* * * * * (Europe/Berlin)")

	// Instead of waiting for the next minute, recreate the stored schedule with a missed occurrence.
	c := tu.server.Client()
	stored := node.MustDo(tu.T, c, "XQ.SCHEDULED", "exports", "-", "+", "WITHCRON").([]any)[0].([]any)
	name, fields, rule, zone := stored[0], stored[3].([]any), stored[4], stored[5]
	from := time.Now().Add(-time.Hour).UnixMilli()
	node.MustDo(tu.T, c, "XQ.CANCEL", "exports", name)
	node.MustDo(tu.T, c, append([]any{"XQ.SCHEDULE", "exports", name, "CRON", rule, "TZ", zone, "FROM", from, "*"}, fields...)...)

	report := regexp.MustCompile(`\d+-\d+\.csv`).FindString(tu.run("millrace job wait exports sales-report"))
	tu.expectResponse("GET", "/reports/"+report, "200 "+tu.salesReport())
	tu.run("millrace schedule cancel exports sales-report")
}

func (tu *tutorial) sendBadRequests() {
	tu.expectResponse("GET", "/reports/..%2Fdata%2Fsales.csv", "404 ")
	tu.expectResponse("GET", "/reports/"+tu.dir+"/data/sales.csv", "404 ")
	tu.expectResponse("POST", "/exports?dataset=../data/sales", "400 ")
	tu.expectResponse("POST", "/exports/sales-report/cancel", "404 ")
	tu.Open("/?job=nonsense")
	tu.WaitForText("The request failed: Not Found")
}

// tutorial is a reader's setup: a server, a copy of examples/exports, and a tab on its web app.
type tutorial struct {
	*browser.Tab
	server *node.Server
	page   string // the text of the tutorial
	dir    string
	python string
	env    []string
	ran    map[string]bool // by command line
}

func newTutorial(t *testing.T) *tutorial {
	appAddr, apiAddr := ports.Reserve(t), ports.Reserve(t)
	_, appPort, err := net.SplitHostPort(appAddr)
	must.OK(t, err)
	page, err := os.ReadFile("../../docs/build/tutorial.md")
	must.OK(t, err)
	tu := &tutorial{python: suite.Python(t), page: string(page), dir: t.TempDir(), ran: map[string]bool{}}
	tu.copyFiles(t, "../../examples/exports", "*.py", "*.html", "data/*.csv")
	tu.copyFiles(t, "../../clients/python/src", "millrace/*.py") // instead of pip install

	origin := "http://" + appAddr
	program := node.Program(t) // can take long, so it precedes the tab's deadline
	tu.Tab = browser.Open(t, origin)
	key := tu.quoted(`export MILLRACE_HTTP_TOKEN_KEY=(\S+)`)
	tu.use("millrace serve --http-allow-origins http://127.0.0.1:3000")
	tu.server = node.NewServer(t, t.TempDir(), "--http-allow-origins", origin, "--http-addr", apiAddr, "--http-token-key", key)
	addr := tu.server.Addr
	tu.env = append(os.Environ(),
		"PATH="+filepath.Dir(program)+":"+os.Getenv("PATH"),
		"MILLRACE_ADDR="+addr,
		"MILLRACE_HTTP_TOKEN_KEY="+key,
		"EXPORTS_REDIS_URL=redis://"+addr,
		"EXPORTS_API_URL=http://"+apiAddr,
		"EXPORTS_PORT="+appPort,
	)
	return tu
}

// copyFiles copies the matching files below from to the same relative paths in the tutorial's directory.
func (tu *tutorial) copyFiles(t *testing.T, from string, patterns ...string) {
	for _, pattern := range patterns {
		to := filepath.Join(tu.dir, filepath.Dir(pattern))
		must.OK(t, os.MkdirAll(to, 0o700))
		files, err := filepath.Glob(filepath.Join(from, pattern))
		must.OK(t, err)
		for _, file := range files {
			content, err := os.ReadFile(file)
			must.OK(t, err)
			must.OK(t, os.WriteFile(filepath.Join(to, filepath.Base(file)), content, 0o600))
		}
	}
}

// quoted returns the first group of a pattern in the text of the tutorial.
func (tu *tutorial) quoted(pattern string) string {
	tu.T.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(tu.page)
	if match == nil {
		tu.T.Fatalf("nothing in the tutorial matches %s", pattern)
	}
	return match[1]
}

func (tu *tutorial) salesReport() string { return tu.quoted("(?s)```csv\n(.*?)```") }

// use marks a command line of the tutorial as run, and returns the line of output below it, if any.
func (tu *tutorial) use(line string) string {
	tu.T.Helper()
	tu.ran[line] = true
	return tu.quoted(`    \$ ` + regexp.QuoteMeta(line) + `\n(?:    ([^$].*))?`)
}

func (tu *tutorial) command(line string, env ...string) *exec.Cmd {
	cmd := exec.CommandContext(tu, "sh", "-c", line)
	if script, ok := strings.CutPrefix(line, "python "); ok {
		cmd = exec.CommandContext(tu, tu.python, script)
	}
	cmd.Dir = tu.dir
	cmd.Env = slices.Concat(tu.env, env)
	cmd.WaitDelay = waittest.Patience
	return cmd
}

// run runs a command line of the tutorial, with pairs of a placeholder and its value, and returns the output.
func (tu *tutorial) run(line string, placeholders ...string) string {
	tu.T.Helper()
	want := tu.use(line)
	out, err := tu.command(strings.NewReplacer(placeholders...).Replace(line)).CombinedOutput()
	if err != nil {
		tu.T.Fatalf("%s: %v: %s", line, err, out)
	}
	tu.expect(string(out), want)
	return string(out)
}

// start runs a command line of the tutorial until the test ends.
func (tu *tutorial) start(line string, env ...string) *tutorialProgram {
	tu.use(line)
	log, err := os.CreateTemp(tu.dir, "*.log")
	must.OK(tu.T, err)
	defer log.Close()
	cmd := tu.command(line, env...)
	cmd.Stdout = log
	cmd.Stderr = log
	must.OK(tu.T, cmd.Start())
	p := &tutorialProgram{t: tu.T, pid: strconv.Itoa(cmd.Process.Pid), log: log.Name()}
	tu.T.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if tu.T.Failed() {
			tu.T.Logf("%s:\n%s", line, p.output())
		}
	})
	return p
}

func (tu *tutorial) startWorker(rowSeconds string) *tutorialProgram {
	worker := tu.start("python worker.py", "EXPORTS_ROW_SECONDS="+rowSeconds)
	worker.waitForOutput("worker ready, process ID " + worker.pid)
	return worker
}

// export submits the form of a page that shows no job yet, and returns the ID of the new job.
func (tu *tutorial) export() string {
	tu.T.Helper()
	// Unlike press, this never repeats a slow click, which would add a second job.
	browser.Ask[bool](tu.Tab, `document.querySelector("form button").click(), true`)
	return tu.waitForMatch(`\d+-\d+`)
}

// waitForMatch waits until the browser shows a text that matches a pattern, and returns that text.
func (tu *tutorial) waitForMatch(pattern string) (match string) {
	tu.T.Helper()
	want := regexp.MustCompile(pattern)
	waittest.Until(tu.T, "the page matches "+pattern, func() bool {
		match = want.FindString(tu.Text())
		return match != ""
	})
	return match
}

func (tu *tutorial) expectDownload(report string) {
	tu.T.Helper()
	tu.WaitForText("Download the report")
	tu.expectResponse("GET", browser.Ask[string](tu.Tab, `document.querySelector("#download").href`), "200 "+report)
}

// expectResponse sends a request from the page. want is the status and a space, and then the body of a success.
func (tu *tutorial) expectResponse(method, path, want string) {
	tu.T.Helper()
	got := browser.Ask[string](tu.Tab, fmt.Sprintf(`{
		const request = new XMLHttpRequest()
		request.open(%q, %q, false)
		request.send()
		request.status + " " + (request.status === 200 ? request.responseText.replaceAll("\r", "") : "")
	}`, method, path))
	if got != want {
		tu.T.Errorf("%s %s: got %q, want %q", method, path, got, want)
	}
}

func (tu *tutorial) expect(output, part string) {
	tu.T.Helper()
	if !strings.Contains(output, part) {
		tu.T.Fatalf("this output lacks %q:\n%s", part, output)
	}
}

// tutorialProgram is the running web app or a worker.
type tutorialProgram struct {
	t   *testing.T
	pid string
	log string // the file with its output
}

func (p *tutorialProgram) output() string {
	out, err := os.ReadFile(p.log)
	must.OK(p.t, err)
	return string(out)
}

func (p *tutorialProgram) waitForOutput(text string) {
	p.t.Helper()
	waittest.Until(p.t, "the program prints "+text, func() bool { return strings.Contains(p.output(), text) })
}
