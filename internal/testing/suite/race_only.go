package suite

import (
	"flag"
	"os"
	"path"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

// RaceOnly acts like the mark NoRace on all tests of a package but these. Call it from the TestMain
// of a package in which every test is slow with -race.
func RaceOnly(tests ...func(*testing.T)) error {
	flag.Parse()
	name := selected()
	if needed(NoRace, name, Race) == "" || flag.Lookup("test.run").Value.String() != "" {
		return nil
	}
	if err := os.Setenv("TEST_SUITE", name); err != nil { // otherwise -run would select the suite all
		return err
	}
	return flag.Set("test.run", patternOf(tests))
}

// patternOf returns the value of -run that selects the tests.
func patternOf(tests []func(*testing.T)) string {
	var names []string
	for _, test := range tests {
		qualified := runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name()
		names = append(names, strings.TrimPrefix(path.Ext(qualified), "."))
	}
	return "^(" + strings.Join(names, "|") + ")$"
}
