package repo_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/release"
)

func TestWorkerPackagesHaveTheVersionOfTheServer(t *testing.T) {
	t.Chdir(root)
	npm := "\n  \"version\": \"" + release.Version + `"`
	for file, want := range map[string]string{
		"clients/node/package.json":      npm,
		"clients/node/package-lock.json": npm,
		"clients/python/pyproject.toml":  "\nversion = \"" + strings.Replace(release.Version, "-dev", ".dev0", 1) + `"`,
	} {
		if !strings.Contains(textOf(t, file), want) {
			t.Errorf("%s must have the line %s", file, strings.TrimSpace(want))
		}
	}
}

// The names of packages and of the image have the version in them.
func TestPagesNameThisRelease(t *testing.T) {
	t.Chdir(root)
	for path, pattern := range map[string]string{
		"docs/start/install.md":           `millrace[-_](\d[\d.]*\d)`,
		"deploy/helm/millrace/Chart.yaml": `(?m)^(?:v|appV)ersion: (.*)$`,
	} {
		named := regexp.MustCompile(pattern).FindAllStringSubmatch(textOf(t, path), -1)
		if len(named) < 2 {
			t.Errorf("%s names a version %d times", path, len(named))
		}
		for _, name := range named {
			if want := strings.TrimSuffix(release.Version, "-dev"); name[1] != want {
				t.Errorf("%s has version %s, this is %s", path, name[1], want)
			}
		}
	}
}

// A user's build ignores replace, so the module must require the version with which it is tagged.
func TestWatermillModuleIsReleasedWithTheLibrary(t *testing.T) {
	t.Chdir(root)
	tag := "v" + strings.TrimSuffix(release.Version, "-dev")
	for _, c := range []struct{ file, line string }{
		{"messaging/watermill/go.mod", "\t" + strings.TrimSuffix(module, "/") + " " + tag},
		{"CONTRIBUTING.md", "git tag messaging/watermill/" + tag},
		{"CONTRIBUTING.md", "git push origin " + tag + " messaging/watermill/" + tag},
	} {
		if !strings.Contains(textOf(t, c.file), c.line+"\n") {
			t.Errorf("%s must have the line %s", c.file, strings.TrimSpace(c.line))
		}
	}
}
