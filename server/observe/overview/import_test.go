package overview_test

import (
	"testing"
	"time"

	"github.com/millrace-io/millrace/server/observe/overview"
)

// addImport adds an import that last reported to the shop's second node the given minutes ago.
func addImport(r *overview.Report, stage overview.Stage, minutes int) *overview.Import {
	r.Nodes[1].Import = &overview.Import{ImportReport: overview.ImportReport{Name: "old", Stage: stage, InStep: true}, Heard: noon.Add(-time.Duration(minutes) * time.Minute)}
	return r.Nodes[1].Import
}

func TestRunningImportTakesPrecedence(t *testing.T) {
	r := shop()
	runs := addImport(r, overview.Copying, 1)
	r.Nodes[0].Import = &overview.Import{ImportReport: overview.ImportReport{Stage: overview.Failed}, Heard: noon}
	if r.Import() != runs {
		t.Errorf("%+v counts, and another one runs", r.Import())
	}
	runs.Silent = true
	if r.Import() != r.Nodes[0].Import {
		t.Errorf("%+v counts, and another one is newer", r.Import())
	}
}
