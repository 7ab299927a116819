package main

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// markdown matches Markdown syntax, and references to files that are not installed with the program.
var markdown = regexp.MustCompile("`|\\]\\(|\\*\\*|#### |\\.md\\b|docs/")

func TestHelpAndSampleArePlainText(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	root := newRoot(commandSet{})
	addBuiltins(root)
	texts := 0
	var check func(cmd *cobra.Command)
	check = func(cmd *cobra.Command) {
		texts++
		isPlain(t, strings.TrimPrefix(cmd.CommandPath(), "millrace")+" --help")
		for _, sub := range cmd.Commands() {
			check(sub)
		}
	}
	check(root)
	if texts < 30 {
		t.Errorf("found only %d commands", texts)
	}
	isPlain(t, "config sample")
}

func isPlain(t *testing.T, args string) {
	t.Helper()
	var out, stderr bytes.Buffer
	if code := run(strings.Fields(args), commandSet{}, &out, &stderr); code != 0 || out.Len() == 0 {
		t.Errorf("%s: exit code %d, %s", args, code, &stderr)
	}
	for line := range strings.Lines(out.String()) {
		if markdown.MatchString(line) {
			t.Errorf("%s: %s", args, line)
		}
	}
}
