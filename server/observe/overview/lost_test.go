package overview_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func TestNodesWithTheSameLossShareAFinding(t *testing.T) {
	var r overview.Report
	for _, node := range [][2]string{{"a:1", "5-1"}, {"b:1", "6-1"}, {"c:1", "5-1"}} {
		n := overview.Node{Addr: node[0]}
		n.ColdEntries = stats.ColdEntries{LostEntries: 5, Lost: []stats.LostRange{{Stream: "s", First: "1-1", Last: node[1], Entries: 5}}}
		r.Nodes = append(r.Nodes, n)
	}
	r.Evaluate()
	losses := slices.DeleteFunc(r.Findings, func(f overview.Finding) bool { return f.Kind != "old-entries-damaged" })
	if len(losses) != 2 || !strings.HasSuffix(losses[0].Text, "Node c:1 has lost the same entries.") {
		t.Errorf("got %+v, want one finding for a:1 and c:1, and one for b:1", losses)
	}
}
