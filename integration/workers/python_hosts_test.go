package workers

import (
	"slices"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// The package's own tests, which include TLS, pass with the oldest and newest Python and redis-py.
func TestPythonVersions(t *testing.T) {
	suite.Heavy(t, suite.Trials, "repeats TestSuiteOfPythonPackage with three more installations")
	pythonWithSources(t) // tracks the sources
	cache := suite.CacheDir()
	for _, interpreter := range []string{"/usr/bin/python3", cache + "/python-oldest/bin/python", cache + "/python-newest/bin/python"} {
		versions, err := output("", interpreter, "-c", "import redis, sys; print(sys.version.split()[0], 'redis-py', redis.__version__, end='')")
		if err != nil {
			suite.Missing(t, "needs python3-redis, and what `clients/install trials` installs: %v", err)
		}
		t.Run(versions, func(t *testing.T) {
			python := []string{"env", "PYTHONPATH=" + pythonPackage + "/src", interpreter, "-B"}
			runPythonTests(t, python, node.Program(t), "test_*.py")
		})
	}
}

func TestPythonUnderGunicorn(t *testing.T) {
	suite.Heavy(t, suite.Trials, "starts gunicorn; the package's own tests fork too")
	runPythonTests(t, pythonWithModule(t, "gunicorn"), node.Program(t), "check_gunicorn.py")
}

func TestPythonTelemetry(t *testing.T) {
	python := pythonWithModule(t, "opentelemetry.sdk.trace")
	t.Parallel()
	runPythonTests(t, python, node.Program(t), "check_telemetry.py")
}

func pythonWithModule(t *testing.T, module string) []string {
	python := pythonWithSources(t)
	if _, err := output("", slices.Concat(python, []string{"-c", "import " + module})...); err != nil {
		suite.Missing(t, "needs the Python module %s, which clients/install installs", module)
	}
	return python
}

func runPythonTests(t *testing.T, python []string, server, files string) {
	t.Helper()
	discover := []string{"-m", "unittest", "discover", pythonPackage + "/tests", files}
	mustRun(t, "", slices.Concat([]string{"env", "MILLRACE=" + server}, python, discover)...)
}
