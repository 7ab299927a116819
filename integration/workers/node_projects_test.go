package workers

import (
	"os"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// The tarball works in the usual kinds of projects, without configuration for it.
func TestWorkerInNodeProjects(t *testing.T) {
	suite.Heavy(t, suite.Trials, "installs Jest and TypeScript")
	nodeDriver(t)
	pythonDriver(t) // the script builds both packages
	track(t, "../../deploy/packages/clients", nodePackage+"/README.md")
	dir := t.TempDir()
	must.OK(t, os.CopyFS(dir, os.DirFS("testdata/node")))
	must.OK(t, os.WriteFile(dir+"/package.json", []byte("{}"), 0o600))
	mustRun(t, "", "../../deploy/packages/clients", dir)
	mustRun(t, dir, "npm", "install", "--no-audit", "--no-fund", "--prefer-offline", "--ignore-scripts",
		onlyFile(t, dir+"/*.tgz"), "jest@30", "typescript@5.9", "@types/node@26")
	url := "redis://" + node.Standalone(t)

	// Node.js before 20.19 cannot require an ES module.
	wantSent := func(t *testing.T, args ...string) {
		out := mustRun(t, "", append([]string{"node", "--no-experimental-require-module"}, args...)...)
		if !strings.Contains(out, "sent to ann") {
			t.Errorf("the program has printed %q", out)
		}
	}
	t.Run("Jest", func(t *testing.T) {
		mustRun(t, dir, "env", "SERVER_URL="+url, "node_modules/.bin/jest", "--no-watchman", "--cacheDirectory", t.TempDir(), "--testTimeout", "120000")
	})
	for kind, module := range map[string]string{"commonjs": "commonjs", "module": "node16"} {
		t.Run("TypeScript "+kind, func(t *testing.T) {
			project := dir + "/" + kind
			must.OK(t, os.Mkdir(project, 0o700))
			must.OK(t, os.Link(dir+"/program.ts", project+"/program.ts"))
			must.OK(t, os.WriteFile(project+"/package.json", []byte(`{"type": "`+kind+`"}`), 0o600))
			mustRun(t, project, dir+"/node_modules/.bin/tsc", "--strict", "--target", "es2020", "--types", "node", "--module", module, "program.ts")
			wantSent(t, project+"/program.js", url, kind)
		})
	}
	t.Run("README", func(t *testing.T) {
		readme, err := os.ReadFile(dir + "/node_modules/millrace/README.md")
		must.OK(t, err)
		_, example, _ := strings.Cut(string(readme), "```js\n")
		example, _, _ = strings.Cut(example, "```")
		before, after, found := strings.Cut(example, "redis://127.0.0.1:6379")
		if !found {
			t.Fatalf("the first example has no URL to replace:\n%s", example)
		}
		must.OK(t, os.WriteFile(dir+"/jobs.mjs", []byte(before+url+after), 0o600))
		wantSent(t, dir+"/jobs.mjs")
	})
}
