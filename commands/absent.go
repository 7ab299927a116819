package commands

import (
	"slices"
	"strings"
)

// AbsentCommands is a group of Redis commands that Millrace does not support. Of is the group's topic, and Names lists the commands,
// separated by spaces.
type AbsentCommands struct{ Of, Names string }

// Absent returns the full names of the Redis commands that Millrace does not support. ACL rules may name them, so that users can be
// copied from Redis unchanged. Such a rule grants nothing.
func Absent() []AbsentCommands {
	return []AbsentCommands{
		{"HyperLogLogs", "pfdebug pfselftest"},
		{"Modules", "module|load module|loadex module|unload"},
		{"Served only on `sentinel-addr`", "sentinel"},
		{"Keys", "migrate restore-asking"},
		{"Set member expiration (8.12)", "saddex sexpire sexpireat sexpiretime spersist spexpire spexpireat spexpiretime spttl sttl"},
		{"Redis 8 administration", "backup bless hotkeys trimslots cluster|migration cluster|slot-stats cluster|syncslots"},
	}
}

// Unsupported additions of Redis 8 (arrays, vector sets, and modules, whose commands are prefixed with the module name), and
// Valkey-only commands.
const (
	absentVectors  = "vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim"
	absentArrays   = "arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring arscan arseek arset"
	absentOfValkey = "client|capa client|import-source clusterscan cluster|cancelslotmigrations cluster|flushslot cluster|getslotmigrations " +
		"cluster|migrateslots commandlog delifeq script|show"
	absentModules    = "_ft bf cf cms ft json search tdigest timeseries topk ts"
	absentCategories = "array bloom cms cuckoo json search tdigest timeseries topk"
)

// isAbsent reports whether name is the full name of a Redis command that Millrace does not support.
func isAbsent(name string) bool {
	name = strings.ToLower(name)
	if module, _, found := strings.Cut(name, "."); found {
		return isAmong(module, absentModules)
	}
	if container, _, found := strings.Cut(name, "|"); found && isAbsent(container) {
		return true
	}
	return isAmong(name, absentVectors) || isAmong(name, absentArrays) || isAmong(name, absentOfValkey) ||
		slices.ContainsFunc(Absent(), func(a AbsentCommands) bool { return isAmong(name, a.Names) })
}

func isAmong(word, words string) bool { return slices.Contains(strings.Fields(words), word) }
