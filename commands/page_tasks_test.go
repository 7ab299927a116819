package commands_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
)

// ownTasks has each of Millrace's own commands. A name without "XQ." is a subcommand of MILLRACE, and "_" stands for a space.
var ownTasks = []struct{ task, names string }{
	{"Configure a stream or a queue", "XQ.SET XQ.ALTER"},
	{"Finish, fail or extend a job", "XQ.ACK XQ.NACK XQ.TOUCH"},
	{"Inspect a queue and its jobs", "XQ.INFO XQ.JOB XQ.JOBS"},
	{"Cancel or retry jobs, and redrive dead letters", "XQ.ABORT XQ.RETRY XQ.REDRIVE"},
	{"Inspect, cancel and forget workflows", "XQ.WORKFLOW_INFO XQ.WORKFLOW_STEPS XQ.WORKFLOW_LIST XQ.WORKFLOW_CANCEL XQ.WORKFLOW_FORGET"},
	{"Pause a group", "XQ.PAUSE XQ.RESUME"},
	{"Schedule entries", "XQ.SCHEDULE XQ.SCHEDULED XQ.CANCEL"},
	{"Look up and count entries, and detect the trim of a topic", "XQ.LATEST XQ.RANGE COUNT XQ.TRIMMED"},
	{"Create and inspect a topic", "XQ.TOPIC XQ.SHARDS XQ.LAYOUT"},
	{"Import data", "XQ.APPEND XQ.RESTORE MOVE MOVES MOVEREPORT"},
	{"Monitor", "OVERVIEW NODES CLIENTS SETTINGS HISTORY MARK STREAMS STREAM STREAMHISTORY"},
	{"Add, remove and upgrade nodes", "ADD REMOVE KEEP RESTART UPGRADE LEVEL SYNCCLOCK"},
	{"Manage partitions", "SPLIT CHECKSPLIT MERGE CANCEL PLACE TRANSFER DATABASE PROXY"},
	{"Back up, and switch to a standby", "BACKUP SNAPSHOT PROMOTE DEMOTE"},
	{"Erase deleted entries, and handle lost ones", "COMPACT LOST"},
}

// pageTasks returns the table of the commands by task.
func pageTasks(t *testing.T, table *commands.Table) string {
	var b strings.Builder
	var listed []string
	b.WriteString("| task | commands |\n|---|---|\n")
	for _, row := range ownTasks {
		var links []string
		for name := range strings.FieldsSeq(row.names) {
			if !strings.HasPrefix(name, "XQ.") {
				name = "MILLRACE " + name
			}
			name = strings.ReplaceAll(name, "_", " ")
			listed = append(listed, name)
			links = append(links, fmt.Sprintf("[%s](#%s)", name, strings.NewReplacer(".", "", " ", "-").Replace(strings.ToLower(name))))
		}
		fmt.Fprintf(&b, "| %s | %s |\n", row.task, strings.Join(links, ", "))
	}
	for _, c := range slices.Concat(ofGroup(table, "queue"), table.Lookup([]byte("millrace")).Sub) {
		if c.Name != "help" && !slices.Contains(listed, c.Title()) {
			t.Errorf("add %s to ownTasks", c.Title())
		}
	}
	return b.String()
}
