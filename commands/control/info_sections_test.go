package control_test

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// FuzzInfoSections checks that, for any arguments, sections appear once and in order, and that every requested section is present.
func FuzzInfoSections(f *testing.F) {
	for _, seed := range []string{"", "all", "everything", "default", "server", "server clients server", "commandstats default", "nosuch", "errorstats nosuch all", "\x00", `"0`} {
		f.Add(seed)
	}
	head := regexp.MustCompile(`(?m)^# (\w+)`)
	sections := []string{"server", "clients", "memory", "persistence", "stats", "replication", "cpu", "modules", "commandstats", "errorstats", "latencystats", "cluster", "keyspace"}
	f.Fuzz(func(t *testing.T, asked string) {
		names := strings.Fields(strings.ToLower(asked))
		command := "INFO"
		for _, name := range strings.Fields(asked) {
			command += " " + strconv.Quote(name)
		}
		last := -1
		var got []string
		for _, h := range head.FindAllStringSubmatch(info(t, member(), command), -1) {
			name := strings.ToLower(h[1])
			i := slices.Index(sections, name)
			if i <= last {
				t.Errorf("INFO %q: %s is out of order", names, name)
			}
			last = i
			got = append(got, name)
		}
		all := len(names) == 0 || slices.Contains(names, "all") || slices.Contains(names, "everything") || slices.Contains(names, "default")
		for _, name := range sections {
			if slices.Contains(names, name) && !slices.Contains(got, name) {
				t.Errorf("INFO %q misses %s", names, name)
			}
			if !all && !slices.Contains(names, name) && slices.Contains(got, name) {
				t.Errorf("INFO %q gives %s", names, name)
			}
		}
	})
}
