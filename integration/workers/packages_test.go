package workers

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// Every producer writes the same plain entry, and every reader receives those of all producers.
func TestWorkersShareJobs(t *testing.T) {
	suite.Heavy(t, suite.Trials, "starts six programs; TestWorkerScenarios runs each with the same entries")
	nodeDriver(t)
	pythonDriver(t)
	t.Parallel()
	addr := node.Standalone(t, "--partitions", "2")
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			shareJobs(newQueue(t, consume, kind, addr))
		})
	}
}

func shareJobs(q *queue) {
	all := []driver{consume, nodeJS, pythonPlain}
	for _, d := range all {
		fields := map[string]any{"n": d.name, "text": "Zoë", "count": 1.5, "paid": true, "tags": []any{"ä", map[string]int{"b": 2}}}
		requests := []request{{Fields: fields}}
		if d.isPackage() { // an ID is deduplicated across the packages
			requests = append(requests, request{Fields: job("shared"), ID: "shared"})
		}
		q.produce(d, requests...)
	}

	var names []string
	for line := range strings.Lines(mustRun(q.t, "", node.Program(q.t), "tail", q.settings.Stream, "--url", q.settings.URL)) {
		var entry struct{ Fields map[string]string }
		must.OK(q.t, json.Unmarshal([]byte(line), &entry))
		n := entry.Fields["n"]
		names = append(names, n)
		want := map[string]string{"n": n, "text": "Zoë", "count": "1.5", "paid": "true", "tags": `["ä",{"b":2}]`}
		if n != "shared" && !maps.Equal(entry.Fields, want) {
			q.t.Errorf("millrace tail prints %v, want %v", entry.Fields, want)
		}
	}
	want := []string{"consume", "node", "python", "shared"}
	if !slices.Equal(slices.Sorted(slices.Values(names)), want) {
		q.t.Fatalf("millrace tail prints the jobs %v, want %v", names, want)
	}

	for i, d := range all {
		q.driver, q.settings.Group = d, d.name
		q.start()
		q.awaitDone(len(want))
		if got := q.awaitStarts(0)[i*len(want):]; !slices.Equal(slices.Sorted(slices.Values(got)), want) {
			q.t.Errorf("%s ran the jobs %v, want %v", d.name, got, want)
		}
	}
}

func TestSuiteOfNodePackage(t *testing.T) {
	nodeDriver(t)
	t.Parallel()
	mustRun(t, nodePackage, "env", "MILLRACE="+node.Program(t), "npm", "test")
}

func TestSuiteOfPythonPackage(t *testing.T) {
	python := pythonWithSources(t)
	t.Parallel()
	mustRun(t, "", slices.Concat([]string{"env", "MILLRACE=" + node.Program(t)}, python, []string{"-m", "unittest", "discover", pythonPackage + "/tests"})...)
}

// The files of make packages work outside the checkout, also with Debian's old redis-py.
func TestInstalledWorkerPackages(t *testing.T) {
	suite.Heavy(t, suite.Trials, "builds and installs the packages")
	const debianPython = "/usr/bin/python3"
	nodeDriver(t)
	pythonDriver(t)
	python := suite.Python(t)
	if _, err := output("", debianPython, "-c", "import redis, ensurepip"); err != nil {
		suite.Missing(t, "needs python3-redis and python3-venv")
	}
	track(t, "../../deploy/packages/clients", pythonPackage+"/pyproject.toml")
	dist := t.TempDir()
	mustRun(t, "", "../../deploy/packages/clients", dist)
	tarball, wheel := onlyFile(t, dist+"/*.tgz"), onlyFile(t, dist+"/*.whl")
	current, old := installWheel(t, python, wheel), installWheel(t, debianPython, wheel)
	installed := []driver{
		{name: "node", program: installTarball(t, tarball)},
		{name: "python", program: current, handler: "plain"},
		{name: "python-debian", program: old, handler: "plain"},
		{name: "python-debian-async", program: old, handler: "async"},
	}
	runScenarios(t, installed, slices.DeleteFunc(slices.Clone(scenarios), func(s scenario) bool { return !s.quick }))
}

func installTarball(t *testing.T, tarball string) func(*testing.T) []string {
	dir := t.TempDir()
	must.OK(t, os.WriteFile(dir+"/package.json", []byte("{}"), 0o600))
	mustRun(t, dir, "npm", "install", "--no-audit", "--no-fund", "--prefer-offline", "--ignore-scripts", tarball)
	onlyFile(t, dir+"/node_modules/millrace/LICENSE")
	onlyFile(t, dir+"/node_modules/millrace/dist/index.d.ts")
	mustRun(t, "", "cp", nodePackage+"/test/driver.mjs", dir)
	return func(*testing.T) []string { return []string{"node", dir + "/driver.mjs"} }
}

// installWheel installs into a virtual environment that uses the interpreter's own redis-py.
func installWheel(t *testing.T, python, wheel string) func(*testing.T) []string {
	dir := t.TempDir()
	mustRun(t, dir, python, "-m", "venv", "--system-site-packages", ".")
	mustRun(t, dir, dir+"/bin/python", "-m", "pip", "install", "--no-deps", "--no-index", wheel)
	onlyFile(t, dir+"/lib/*/site-packages/millrace-*/licenses/LICENSE")
	onlyFile(t, dir+"/lib/*/site-packages/millrace/py.typed")
	mustRun(t, "", "cp", pythonPackage+"/tests/driver.py", dir)
	return func(*testing.T) []string { return []string{dir + "/bin/python", "-I", dir + "/driver.py"} }
}

func onlyFile(t *testing.T, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if len(files) != 1 {
		t.Fatalf("want one file %s, got %v (%v)", pattern, files, err)
	}
	return files[0]
}
