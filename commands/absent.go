package commands

import (
	"slices"
	"strings"
)

// AbsentCommands names Redis commands that Millrace lacks. Of is their subject.
type AbsentCommands struct{ Of, Names string }

// Absent returns the commands of Redis 7.4 that Millrace lacks, as full names. ACL rules may name them, so that users can be copied
// from a Redis as they are. Such a rule grants nothing.
func Absent() []AbsentCommands {
	return []AbsentCommands{
		{"HyperLogLogs", "pfdebug pfselftest"},
		{"Modules", "module|load module|loadex module|unload"},
		{"Redis' own replication", "sentinel"},
		{"Keys", "migrate restore-asking"},
	}
}

// What Redis 8 adds: vector sets, and modules, whose commands begin with the module's name.
const (
	absentVectors    = "vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim"
	absentModules    = "bf cf cms ft json tdigest topk ts"
	absentCategories = "bloom cms cuckoo json search tdigest timeseries topk"
)

// isAbsent reports whether Redis has a command with that full name and Millrace lacks it.
func isAbsent(name string) bool {
	name = strings.ToLower(name)
	if module, _, found := strings.Cut(name, "."); found {
		return isAmong(module, absentModules)
	}
	return isAmong(name, absentVectors) || slices.ContainsFunc(Absent(), func(a AbsentCommands) bool { return isAmong(name, a.Names) })
}

func isAmong(word, words string) bool { return slices.Contains(strings.Fields(words), word) }
