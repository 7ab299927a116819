package overview_test

import (
	"slices"
	"testing"

	"github.com/millrace-io/millrace/server/observe/overview"
)

// This node's reason for refusing writes is displayed before the lines, which include the reasons of other nodes.
func TestLinesFollowTheAnswer(t *testing.T) {
	r := overview.Report{Nodes: []overview.Node{{Self: true}, {Addr: "b"}}, Findings: []overview.Finding{
		{Kind: overview.Refuses, About: "Clients", Text: "cannot write on b."},
		{Kind: overview.Down, About: "Node c", Text: "is down."},
	}}
	for _, row := range []struct {
		state overview.WriteState
		want  []string
	}{
		{overview.WritesReady, []string{"Clients cannot write on b.", "Node c is down."}},
		{overview.WritesNoDisk, []string{"Node c is down."}},
	} {
		r.Nodes[0].Writes.State = row.state
		if got := r.Lines(); !slices.Equal(got, row.want) {
			t.Errorf("%s: %q, want %q", row.state, got, row.want)
		}
	}
}

func TestLinesNameTheDatabaseOfAStream(t *testing.T) {
	r := overview.Report{Findings: []overview.Finding{{About: "dead", Database: 3, Text: "has 1 dead letter."}}}
	if got := r.Lines()[0]; got != "dead (db3) has 1 dead letter." {
		t.Error(got)
	}
}

func TestLinesHaveUpToAHundredFindings(t *testing.T) {
	r := overview.Report{Findings: make([]overview.Finding, 103)}
	if got := r.Lines(); len(got) != 101 || got[100] != "3 more warnings" {
		t.Errorf("got %d lines, the last %q; want 100 findings and the number of the others", len(got), got[len(got)-1])
	}
}
