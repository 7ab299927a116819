package overview

import "fmt"

// Overruled is a cluster-wide setting that overrides a different value from a node's flags, environment or configuration file.
type Overruled struct {
	Setting   string `json:"setting"`
	Value     string `json:"value"` // the effective value
	InsteadOf string `json:"instead_of"`
	From      string `json:"from"` // source of the overridden value, such as "millrace.yaml"
}

func (r *Report) checkSettings() {
	for i := range r.Nodes {
		n := &r.Nodes[i]
		for _, s := range n.Overruled {
			r.add(Finding{About: r.about(n),
				Says: fmt.Sprintf("has %s set to %q (%s), but the value %q, stored by CONFIG SET or at an earlier start, overrides it", s.Setting, s.InsteadOf, s.From, s.Value),
				More: "Update the node's configuration to match, or apply it with millrace config reset " + s.Setting + "."})
		}
	}
}
