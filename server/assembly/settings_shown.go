package assembly

import (
	"encoding/json"

	"github.com/millrace-io/millrace/server/config"
)

// Settings is the reply of MILLRACE SETTINGS.
type Settings struct {
	Settings []config.Shown `json:"settings"`
	Older    []string       `json:"older_nodes"` // a promised name; always empty
}

// Settings implements commands.Operator.
func (no node) Settings() ([]byte, error) {
	return json.Marshal(Settings{Settings: no.n.live.Show(), Older: []string{}})
}

// ResetSetting implements commands.Operator.
func (no node) ResetSetting(name string) error { return no.n.live.Reset(name) }
