package repo_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestBinaryIsBuiltOnTheLibrariesOfTheDesign(t *testing.T) {
	t.Chdir(root)
	sources(t) // reading them invalidates a cached result when they change
	out, err := exec.Command("go", "list", "-deps", "./cmd/millrace").Output()
	if err != nil {
		t.Fatal(err)
	}
	packages := strings.Fields(string(out))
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
