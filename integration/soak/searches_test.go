package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// A search whose test was renamed would pass every round without testing anything.
func TestEachSearchHasItsTests(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	t.Chdir("../..")
	all, err := searches()
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range all {
		if len(s.tests) == 0 {
			t.Errorf("%s has no tests", s.name)
		}
		for _, test := range s.tests {
			names := namesIn(t, test.pkgDir)
			for _, run := range alternatives(test.run) {
				if !regexp.MustCompile("(?m)" + run).MatchString(names) {
					t.Errorf("%s: no test in %s matches %s", s.name, test.pkgDir, run)
				}
			}
		}
	}
}

// namesIn returns the names of the tests in a directory, one per line.
func namesIn(t *testing.T, dir string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	var names strings.Builder
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)\(`).FindAllSubmatch(source, -1) {
			names.Write(append(match[1], '\n'))
		}
	}
	return names.String()
}

// alternatives expands a pattern such as ^Test(A|B)$ or A|B.
func alternatives(pattern string) (all []string) {
	before, inside, found := strings.Cut(pattern, "(")
	inside, after, _ := strings.Cut(inside, ")")
	if !found {
		before, inside, after = "", pattern, ""
	}
	for one := range strings.SplitSeq(inside, "|") {
		all = append(all, before+one+after)
	}
	return all
}
