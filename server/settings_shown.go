package server

import (
	"encoding/json"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/server/config"
)

// Settings is the reply of MILLRACE SETTINGS.
type Settings struct {
	Settings []config.Shown `json:"settings"`
	// Older lists the IDs of nodes whose version does not support cluster-wide settings. They use their own configuration.
	Older []string `json:"older_nodes"`
}

// Settings implements commands.Operator.
func (no node) Settings() ([]byte, error) {
	s := Settings{Settings: no.n.live.Show(), Older: []string{}}
	if no.n.cluster != nil {
		t := no.n.cluster.Topology()
		for i := range t.Nodes {
			if n := &t.Nodes[i]; n.State != commands.NodeRemoved && n.Knows > 0 && n.Knows < feature.ClusterSettings {
				s.Older = append(s.Older, n.ID.String())
			}
		}
	}
	return json.Marshal(s)
}

// ResetSetting implements commands.Operator.
func (no node) ResetSetting(name string) error { return no.n.live.Reset(name) }
