package assembly

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/millrace-io/millrace/server/observe/diagnostics"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// ReportMove implements commands.Operator.
func (no node) ReportMove(report []byte) (string, error) {
	order, err := no.n.diagnostics.Import.Report(report, time.Now())
	return string(order), err
}

// Moves implements commands.Operator.
func (no node) Moves() ([]byte, error) {
	all := []*overview.Import{}
	if own := no.n.collector.OwnImport(); own != nil {
		all = append(all, own)
	}
	if no.n.membership != nil {
		all = append(all, no.n.membership.Remote.Imports()...)
	}
	return json.Marshal(all)
}

// OrderMove implements commands.Operator.
func (no node) OrderMove(order, id string) error {
	err := clusterNode(no).ControlImport(overview.Action(order), id)
	if !errors.Is(err, diagnostics.ErrNoImport) || no.n.membership == nil {
		return err
	}
	for _, m := range no.n.membership.Remote.Imports() {
		if m.ID == id {
			return no.n.membership.Remote.ControlImport(overview.Action(order), m)
		}
	}
	return err
}
