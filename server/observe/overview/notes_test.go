package overview_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func TestNotesAreNotWarnings(t *testing.T) {
	cold := stats.ColdEntries{Files: 5e6}
	for name, row := range map[string]struct {
		node     overview.Node
		voters   []string // nil for a standalone node
		warnings []stats.GroupWarning
		want     string
	}{
		"current level":           {node: overview.Node{Level: feature.Newest}},
		"any lower level":         {node: overview.Node{Level: feature.Newest - 1}, want: "millrace cluster upgrade"},
		"limit on keys":           {warnings: []stats.GroupWarning{{Stream: "s", TrimsKeys: "MAXAGE"}}, want: "compacted stream s has MAXAGE"},
		"unknown level":           {},
		"older level in cluster":  {node: overview.Node{Level: feature.Floor}, voters: []string{"a"}},
		"one copy":                {node: overview.Node{ColdEntries: cold}, want: "Set backup-to"},
		"one replica":             {node: overview.Node{ColdEntries: cold}, voters: []string{"a"}, want: "Set backup-to"},
		"two replicas":            {node: overview.Node{ColdEntries: cold}, voters: []string{"a", "b"}},
		"before the first backup": {node: overview.Node{ColdEntries: cold, Backups: stats.BackupStatus{Every: 60}}, want: "not completed"},
		"backup":                  {node: overview.Node{ColdEntries: cold, Backups: stats.BackupStatus{Every: 60, File: "f"}}},
	} {
		row.node.ID, row.node.State, row.node.Known = "a", "up", true
		r := overview.Report{
			Standalone: row.voters == nil, Nodes: []overview.Node{row.node}, GroupWarnings: row.warnings,
			Leaders: []overview.Leader{{Node: "a", Voters: row.voters}},
		}
		r.Evaluate()
		got := strings.Join(r.Lines(), "\n")
		if len(r.Findings) > 0 || !strings.Contains(got, row.want) || (got == "") != (row.want == "") {
			t.Errorf("%s: %d warnings, and %q", name, len(r.Findings), got)
		}
	}
}
