package main

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

var promise = flag.String("promise", "", "the version to be released, whose new names TestPromisedNamesStay adds to the list")

// promised lists the names of released versions, each under the first version that had it. Names that are promised before their
// release come last, under next.
const (
	promised = "testdata/promised.txt"
	next     = "\n== next\n"
)

const belowFloor = "it appeared only at a feature level at which no node serves any more"

// corrected lists the promised lines that were wrong, with the reason for the change.
var corrected = map[string]string{
	"command xq.retry argument id: string, multiple": "it is now one of two alternatives; every call that worked still does",
	`setting stream-idmp-maxsize: flag --stream-idmp-maxsize, variable MILLRACE_STREAM_IDMP_MAXSIZE, key stream-idmp-maxsize, default "100"`: "a repeated XADD added an entry again long before stream-idmp-duration was over",
	`setting redirect-scan: flag --redirect-scan, variable MILLRACE_REDIRECT_SCAN, key redirect-scan, default "cluster"`:                     "cluster clients counted and scanned each key once for each master",
	"command millrace|nodes: arity 2, admin, noscript":                                                                                       "a node that waits for a majority refused it, with flags that say so",
	"json of millrace cluster status, : bool":                                                                                                "an unexported field, which the JSON never had",
	"json of millrace top, nodes.move.: object":                                                                                              "an embedded struct, whose fields the JSON has directly in nodes.move",
	"json of millrace top, group_warnings.trims_unique: text":                                                                                "it was present only while retention could delete the open jobs of a group",
	"json of millrace top, group_warnings.needs_upgrade: bool":                                                                               belowFloor,
	"log code node-level-too-low":                                                                                                            belowFloor,
	"log code pack-level-too-low":                                                                                                            belowFloor,
	"log code queue-level-too-low":                                                                                                           belowFloor,
}

// A program that works with a released version works with every later one. If a line in the list is removed or changed, some program,
// script or configuration breaks.
func TestPromisedNamesStay(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "reads the export data of a build without -race")
	there := slices.Concat(goNames(t), commandNames(t), settingNames(), programNames(), exitNames(t), apiNames(), metricNames(t), logCodeNames(t))
	text, err := os.ReadFile(promised)
	if err != nil {
		t.Fatal(err)
	}
	present := map[string]bool{}
	for _, line := range there {
		present[line] = true
		if strings.HasPrefix(line, "json of ") && (strings.Contains(line, ", : ") || strings.Contains(line, ".: ")) {
			t.Errorf("a field has no name: %s", line)
		}
	}
	known := map[string]bool{}
	version := ""
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSuffix(line, "\n")
		line = strings.Replace(line, " nodes.move..", " nodes.move.", 1) // 0.3.0 listed these paths wrongly; see corrected
		if v, ok := strings.CutPrefix(line, "== "); ok {
			version = v
		}
		if version == "" || line == "" || strings.HasPrefix(line, "== ") {
			continue
		}
		known[line] = true
		if corrected[line] == "" && !present[line] && !slices.ContainsFunc(there, func(l string) bool { return satisfies(line, l) }) {
			t.Errorf("promised under %s and gone, or not the same any more: %s%s", version, line, replacementOf(line, there))
		}
	}
	if *promise != "" && !t.Failed() {
		extend(t, string(text), known, there)
	}
}

// satisfies reports whether line satisfies a promised line. A subcommand may gain optional arguments, and a struct may become
// comparable.
func satisfies(promised, line string) bool {
	return line == promised || line == promised+", comparable" || strings.HasPrefix(promised, "program ") && strings.HasPrefix(line, promised+" [")
}

// replacementOf returns the line that replaces a promised line.
func replacementOf(line string, there []string) string {
	name, _, _ := strings.Cut(line, ": ")
	for _, l := range there {
		if strings.HasPrefix(l, name+": ") {
			return "\n\tnow " + l
		}
	}
	return ""
}

// extend adds the new names to the list, under the version that promises them. Of the Go names, it adds those that user docs show.
func extend(t *testing.T, text string, known map[string]bool, there []string) {
	heading := "\n== " + *promise + "\n"
	if strings.Contains(text, next) {
		text = strings.Replace(text, next, heading, 1)
	} else {
		text += heading
	}
	docs := readUserDocs(t)
	for _, line := range there {
		if !known[line] && (!strings.HasPrefix(line, "go ") || docs.shows(line)) {
			known[line] = true
			text += line + "\n"
		}
	}
	if err := os.WriteFile(promised, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
