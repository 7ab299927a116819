package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/cluster"
)

// exitNames lists the program's exit codes and their causes. Supervisors and scripts depend on them.
func exitNames(t *testing.T) (lines []string) {
	t.Helper()
	known := []string{"2"} // Go's exit code for a crash
	add := func(why string, code int) {
		lines, known = append(lines, fmt.Sprintf("exit code after %s: %d", why, code)), append(known, fmt.Sprint(code))
	}
	for _, end := range []struct {
		why, args string
		err       error
	}{
		{"an order to end", "serve", nil},
		{"a mistake in the command line or a setting", "serve --fsync x", nil},
		{"a start on an address that is taken", "serve", syscall.EADDRINUSE},
		{"a refusal by the cluster", "serve", cluster.ErrCopied},
		{"the removal from the cluster", "serve", cluster.ErrRemoved},
		{"a start on a damaged folder", "serve", raftstore.ErrNoBaseSnapshot},
		{"a stop with a stalled disk", "serve", assembly.ErrDiskStalled},
		{"any other error", "serve", errors.New("the disk is gone")},
	} {
		add(end.why, run(strings.Fields(end.args), fakes(end.err), io.Discard, io.Discard))
	}
	for _, state := range []string{"dead", "parked", "cancelled", "unknown", "running"} {
		add("a wait for a job that is "+state, exitCode(outcomeError(state)))
	}
	for _, state := range []string{"blocked", "cancelled", "incomplete", "running"} {
		add("a wait for a workflow that is "+state, exitCode(outcomeOfWorkflow("q", admin.Workflow{State: state})))
	}
	add("a second SIGINT", signalCode(syscall.SIGINT))
	add("a second SIGTERM", signalCode(syscall.SIGTERM))

	page, err := os.ReadFile("../../docs/reference/settings.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "\n| code | why it ended |")
	table, _, _ = strings.Cut(table, "\n\n")
	for _, row := range regexp.MustCompile(`(?m)^\| ([\d, ]+) \|`).FindAllStringSubmatch(table, -1) {
		for code := range strings.SplitSeq(row[1], ", ") {
			if !slices.Contains(known, code) {
				t.Errorf("docs/reference/settings.md has the exit code %s, which is not among the promised ones", code)
			}
		}
	}
	return lines
}
