package repo_test

import (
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
