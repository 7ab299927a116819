package errcode_test

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/errcode"
)

var update = flag.Bool("update", false, "rewrite the table of the reference page")

func TestPageIsNotStale(t *testing.T) {
	const (
		page   = "../../docs/reference/errors.md"
		header = "| code | may have run | retry | reconnect | sent by |\n|---|---|---|---|---|\n"
	)
	yes := map[bool]string{true: "yes", false: "no"}
	sender := map[bool]string{true: "Redis only", false: "Millrace"}
	var want strings.Builder
	for _, r := range errcode.Table {
		code := strings.TrimSuffix(string(r.Code), "*")
		fmt.Fprintf(&want, "| `%s` | %s | %s | %s | %s |\n", code, yes[r.MayHaveRun], r.Retry, yes[r.Reconnect], sender[r.RedisOnly])
	}
	want.WriteString("| `ERR` and any other code | no | no | no | Millrace |")

	text, err := os.ReadFile(page)
	before, rest, found := strings.Cut(string(text), header)
	if !found {
		t.Fatalf("%s has no table: %v", page, err)
	}
	rows, after, _ := strings.Cut(rest, "\n\n")
	if *update {
		if err := os.WriteFile(page, []byte(before+header+want.String()+"\n\n"+after), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if rows != want.String() {
		t.Errorf("%s is stale: run go generate ./internal/errcode", page)
	}
}
