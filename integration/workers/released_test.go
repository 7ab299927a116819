package workers

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// releasedPrograms has a directory for the last release, with its documented calls in each language.
const releasedPrograms = "testdata/released"

func TestProgramsOfReleasesTypeCheck(t *testing.T) {
	t.Parallel()
	track(t, releasedPrograms, releasedPrograms+"/*/*")
	for _, release := range must.Get(os.ReadDir(releasedPrograms))(t) {
		dir := filepath.Join(releasedPrograms, release.Name())
		t.Run(release.Name()+"/node", func(t *testing.T) { compileTypeScript(t, dir, nodePackage) })
		t.Run(release.Name()+"/python", func(t *testing.T) { checkPython(t, dir, pythonPackage) })
	}
}

// compileTypeScript compiles a directory's program against a built package, which it imports by name.
// It returns the path of the output.
func compileTypeScript(t *testing.T, source, pkg string) string {
	nodeDriver(t)
	dir, modules := t.TempDir(), absolute(t, nodePackage+"/node_modules")
	must.OK(t, os.CopyFS(dir, os.DirFS(source)))
	must.OK(t, os.Mkdir(dir+"/node_modules", 0o700))
	must.OK(t, os.Symlink(absolute(t, pkg), dir+"/node_modules/millrace"))
	must.OK(t, os.Symlink(modules+"/@types", dir+"/node_modules/@types"))
	mustRun(t, dir, modules+"/.bin/tsc", "--ignoreConfig", "--strict", "--noImplicitOverride", "--skipLibCheck",
		"--target", "es2023", "--lib", "es2023", "--module", "nodenext", "--types", "node", "program.ts")
	return dir + "/program.js"
}

// checkPython type-checks a directory's program against the sources of a package.
func checkPython(t *testing.T, dir, pkg string) {
	pythonWithSources(t)
	mypy, err := exec.LookPath(suite.CacheDir() + "/python-tools/bin/mypy")
	if err != nil {
		suite.Missing(t, "needs mypy, which clients/install installs")
	}
	cache := filepath.Join(suite.CacheDir(), "mypy-tests", t.Name()) // it saves checking the standard library and redis-py again
	mustRun(t, dir, "env", "MYPYPATH="+absolute(t, pkg+"/src"),
		mypy, "--strict", "--follow-imports", "silent", "--cache-dir", cache, "program.py")
}

func absolute(t *testing.T, path string) string { return must.Get(filepath.Abs(path))(t) }

// checkOutLastRelease returns a directory with the sources of the last release, and today's Node.js tools.
func checkOutLastRelease(t *testing.T) string {
	nodeDriver(t)
	pythonDriver(t)
	dir := node.SourcesOf(t, node.LastRelease)
	must.OK(t, os.Symlink(absolute(t, nodePackage+"/node_modules"), dir+"/clients/node/node_modules"))
	return dir
}

// A program that was adapted to a later change would no longer protect the programs of its release.
func TestProgramsOfTheLastReleaseFitThatRelease(t *testing.T) {
	suite.Heavy(t, suite.Trials, "builds the Node package of the last release")
	clients := checkOutLastRelease(t) + "/clients"
	var release struct{ Version string }
	must.OK(t, json.Unmarshal(must.Get(os.ReadFile(clients+"/node/package.json"))(t), &release))
	mustRun(t, clients+"/node", "npm", "run", "build")
	compileTypeScript(t, filepath.Join(releasedPrograms, release.Version), clients+"/node")
	checkPython(t, filepath.Join(releasedPrograms, release.Version), clients+"/python")
}

// launcher takes the place of a release's main package, and becomes another binary.
const launcher = `package main

import (
	"os"
	"syscall"
)

func main() { panic(syscall.Exec(%q, os.Args, os.Environ())) }
`

// announcedBreaks lists the tests of the last release that assert what the changelog has since
// changed on purpose. Today's suites have their successors. Empty the list at each release.
var announcedBreaks = []struct{ file, test, reason string }{
	{"node/test/jobs.test.mjs", "a long or circular error keeps its root cause", breakCauses},
	{"node/test/jobs.test.mjs", "a job continues the trace of its producer, unless it recurs", breakTypes},
	{"node/test/typed-worker.test.mjs", "delays an old job of an unknown type by five minutes, and reports no failure", breakTypes},
	{"node/test/typed.test.mjs", "runs a delayed job once if it is added again after it is done", breakFields},
	{"python/tests/check_telemetry.py", "test_typed_jobs_have_their_type_if_it_is_known", breakTypes},
	{"python/tests/test_handlers.py", "test_long_error_keeps_its_stack_and_causes", breakCauses},
	{"python/tests/test_typed.py", "test_delayed_job_runs_once_if_it_is_added_again_after_it_is_done", breakFields},
	{"python/tests/test_typed_worker.py", "test_old_job_of_an_unknown_type_waits_for_five_minutes", breakTypes},
	{"../integration/workers/group_test.go", "filter is kept, replaced or removed", "changing the filter of a group in use needs replaceFilter"},
	{"../integration/workers/scenarios_test.go", "repeated add with ID and delay", breakFields},
	{"../integration/workers/typed_test.go", "same ID", "the type is part of the ID, but not in the release's Go library"},
	{"../integration/workers/typed_worker_test.go", "unknown type uses no attempt", breakTypes},
	{"../integration/workers/typed_worker_test.go", "jobs of an unknown type do not return together", breakTypes},
}

const (
	breakTypes  = "a typed worker no longer receives the types that it does not know"
	breakCauses = "the causes of an error precede its stack"
	breakFields = "after the due time, only an add with the same fields is a duplicate"
)

// driverUpgrades apply the changelog's upgrade steps to the release's drivers, so that the scenarios
// which merely use a changed call still run. Empty the list at each release.
var driverUpgrades = []struct{ file, old, new string }{
	// The result of a type rejects the jobs of other types.
	{"node/test/driver.mjs", `new JobType('any').result(queue, id)`, `import('millrace').then(m => m.typedResult(queue, id))`},
	{"python/tests/driver.py", `millrace.JobType("any").result(`, `millrace.typed_result(`},
	{"python/tests/driver.py", `millrace.JobType("any").result_async(`, `millrace.typed_result_async(`},
	// The error for an unknown job is a subclass with a name of its own.
	{"node/test/jobs.test.mjs", `{ name: 'JobFailedError', message: /option history/ }`, `{ name: 'JobUnknownError', message: /option history/ }`},
	// These private names have moved.
	{"python/tests/test_jobs.py", `millrace._status import WAIT_CONNECTIONS`, `millrace._waits import WAIT_CONNECTIONS`},
	{"python/tests/test_workflow.py", `"_status.BLOCK_MS"`, `"_waits.BLOCK_MS"`},
}

// replaceOnce edits a file of the release.
func replaceOnce(t *testing.T, path, old, replacement string) {
	source := string(must.Get(os.ReadFile(path))(t))
	if n := strings.Count(source, old); n != 1 {
		t.Fatalf("%s contains %q %d times, want 1", path, old, n)
	}
	must.OK(t, os.WriteFile(path, []byte(strings.Replace(source, old, replacement, 1)), 0o600))
}

// skipAnnouncedBreaks disables those tests in the release's directory clients.
func skipAnnouncedBreaks(t *testing.T, clients string) {
	for _, b := range announcedBreaks {
		enabled, disabled := "test('"+b.test+"',", "test.skip('"+b.test+"',"
		if strings.Contains(b.test, "${") {
			enabled, disabled = "test(`"+b.test+"`,", "test.skip(`"+b.test+"`,"
		}
		if filepath.Ext(b.file) == ".py" {
			enabled, disabled = "def "+b.test+"(", "def skipped_"+b.test+"("
		}
		if filepath.Ext(b.file) == ".go" { // a row in a table of scenarios
			enabled, disabled = `{name: "`+b.test+`",`, "//"
		}
		replaceOnce(t, filepath.Join(clients, b.file), enabled, disabled)
		t.Logf("skipping %q: %s", b.test, b.reason)
	}
}

// The release's tests, drivers and Go library run with today's binary and today's Node and Python packages.
func TestScenariosOfTheLastRelease(t *testing.T) {
	suite.Heavy(t, suite.Trials, "builds and runs the tests of the last release")
	dir := checkOutLastRelease(t)
	for _, path := range []string{"clients/node/src", "clients/node/package.json", "clients/node/tsconfig.json", "clients/python/src"} {
		must.OK(t, os.RemoveAll(filepath.Join(dir, path)))
		mustRun(t, "", "cp", "-R", filepath.Join("../..", path), filepath.Join(dir, path))
	}
	mustRun(t, dir+"/clients/node", "npm", "run", "build")
	skipAnnouncedBreaks(t, dir+"/clients")
	for _, u := range driverUpgrades {
		replaceOnce(t, filepath.Join(dir, "clients", u.file), u.old, u.new)
	}
	// The release's own programs also use what its docs do not show.
	must.OK(t, os.RemoveAll(filepath.Join(dir, "integration/workers", releasedPrograms)))
	must.OK(t, os.CopyFS(filepath.Join(dir, "integration/workers", releasedPrograms), os.DirFS(releasedPrograms)))
	main := dir + "/cmd/millrace"
	for _, file := range must.Get(filepath.Glob(main + "/*.go"))(t) {
		must.OK(t, os.Remove(file))
	}
	must.OK(t, os.WriteFile(main+"/main.go", fmt.Appendf(nil, launcher, node.Program(t)), 0o600))

	for _, pkg := range []string{"cli", "workers"} {
		t.Run(pkg, func(t *testing.T) {
			t.Log(mustRun(t, dir, "env", "TEST_SUITE=gate", "CI=true", // so that a missing tool is a failure
				"go", "test", "-tags", "gate", "-vet", "off", "-count", "1", "-timeout", "25m", "./integration/"+pkg))
		})
	}
}
