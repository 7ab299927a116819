package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// asProgram is the environment variable that makes the test binary run as the program, so that tests can kill it.
const asProgram = "TEST_AS_MILLRACE_BRIDGE"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
	}
	os.Exit(m.Run())
}

// page returns the path of the example configuration from the bridge's documentation, with the server address replaced.
func page(t *testing.T, addr string) (path string) {
	t.Helper()
	text, err := os.ReadFile("../../docs/build/bridge.md")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindSubmatch(text)
	if found == nil {
		t.Fatal("the page has no file")
	}
	return write(t, strings.ReplaceAll(string(found[1]), "127.0.0.1:6379", addr))
}

func write(t *testing.T, text string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "routes.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// program starts the program, and stops it when the test ends.
func program(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c := exec.Command(self, args...)
	c.Env = append(os.Environ(), asProgram+"=1")
	c.Stderr = t.Output()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = c.Process.Kill()
		_ = c.Wait()
	})
	return c
}

func TestCommandLine(t *testing.T) {
	right := page(t, "127.0.0.1:1")
	wrong := write(t, "connections: {}\nrutes: []\n")
	for _, row := range []struct {
		args           []string
		code           int
		stdout, stderr string // substrings of the output
	}{
		{[]string{"--config", right, "--check"}, 0, "large-orders: from shop (orders) to shop\nThe configuration is valid.\n", ""},
		{[]string{"--config", wrong}, 64, "", "millrace-bridge: " + wrong + ":2: the file: unknown key rutes: did you mean routes?\nmillrace-bridge: "},
		{[]string{"--confg", right}, 64, "", "millrace-bridge: unknown flag: --confg: did you mean --config?\n"},
		{[]string{right}, 64, "", "specify the configuration file with --config\n"},
		{nil, 64, "", "--config is required"},
		{[]string{"--config", right + "x"}, 64, "", "millrace-bridge: open " + right + "x: no such file"},
		{[]string{"--help"}, 0, "--http-addr address", ""},
		{[]string{"--version"}, 0, "millrace-bridge 0.", ""},
	} {
		var stdout, stderr bytes.Buffer
		code := run(row.args, &stdout, &stderr)
		if code != row.code || !strings.Contains(stdout.String(), row.stdout) || !strings.Contains(stderr.String(), row.stderr) || (row.stderr == "") != (stderr.Len() == 0) {
			t.Errorf("%q: exit code %d, want %d\nstdout: %s\nstderr: %s", row.args, code, row.code, &stdout, &stderr)
		}
	}
}

func TestRepeatedFlagIsReported(t *testing.T) {
	var out strings.Builder
	run([]string{"--config", "a.yaml", "--config", "b.yaml", "--check"}, &out, &out)
	if !strings.Contains(out.String(), "--config is given more than once") {
		t.Error(out.String())
	}
}
