package repo_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

func TestBinaryIsBuiltOnTheLibrariesOfTheDesign(t *testing.T) {
	packages := dependencies(t, "cmd/millrace")
	for library, want := range map[string]bool{
		"github.com/tidwall/redcon":        true,
		"github.com/redis/go-redis/v9":     true,
		"github.com/hashicorp/raft":        true,
		"github.com/spf13/viper":           true,
		"github.com/gomodule/redigo/redis": false, // go-redis is the only Redis client
		"github.com/redis/rueidis":         false,
	} {
		if got := slices.Contains(packages, library); got != want {
			t.Errorf("%s is in the binary: %t, want %t", library, got, want)
		}
	}
}

// A test that runs a node would otherwise link these, and be repeated after each change to the console.
func TestNodesOfTestsLackTheWebAndBuckets(t *testing.T) {
	for _, dir := range []string{"messaging/millracetest", "server/nodetest"} {
		packages := dependencies(t, dir)
		for _, unwanted := range []string{module + "server/web", "google.golang.org/grpc", "github.com/minio/minio-go"} {
			if i := slices.IndexFunc(packages, func(p string) bool { return strings.HasPrefix(p, unwanted) }); i >= 0 {
				t.Errorf("%s depends on %s", dir, packages[i])
			}
		}
	}
}

// dependencies returns the packages that a package of the module is built from.
func dependencies(t *testing.T, dir string) []string {
	t.Helper()
	must.OK(t, suite.TrackSources(module+dir))
	return strings.Fields(string(must.Get(exec.Command("go", "list", "-deps", module+dir).Output())(t)))
}
