package cluster

import (
	"context"
	"encoding/json"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// Program is what a node reports about its binary: the version, the supported log feature level and the TLS client address.
type Program struct {
	Version  string `json:"version"`
	MaxLevel uint32 `json:"knows"` // the highest supported log feature level
	// TLSAddr is where clients connect with TLS. It is empty without TLS, or if it is not yet known.
	TLSAddr string `json:"tls_addr,omitempty"`
}

// oldest is the Program assumed for a node that reports none. Only version 0.1.0 does not report one.
var oldest = Program{Version: "0.1.0", MaxLevel: feature.First}

// programsSetting is the cluster setting that holds each node's version information (Program) by node ID, so that it is also known for
// nodes that are down. The leader of the meta group keeps the setting up to date.
const programsSetting = "programs"

func programsOf(s *meta.State) map[string]Program {
	text, _ := s.Setting(programsSetting)
	programs := make(map[string]Program)
	_ = json.Unmarshal([]byte(text), &programs) // a missing or invalid setting leaves the versions unknown
	return programs
}

// program returns the Program that a member has reported, or else the one that it ran when it was last up.
func (v *Versions) program(s *meta.State, node uint64) Program {
	if node == v.c.o.Node {
		return v.ownProgram()
	}
	if l := v.c.Links.get(node); l.program != (Program{}) {
		return l.program
	}
	if p, ok := programsOf(s)[meta.FormatID(node)]; ok {
		return p
	}
	return oldest
}

func (v *Versions) ownProgram() Program {
	p := v.c.o.Program
	p.TLSAddr = v.c.TLSAddr()
	return p
}

// unasked reports whether another node is up and has not reported its version since it came up.
func (v *Versions) unasked(node uint64) bool {
	l := v.c.Links.get(node)
	return node != v.c.o.Node && l.up && l.program == (Program{})
}

// recordProgram records the Program and the zone that a node has reported.
func (v *Versions) recordProgram(node uint64, list []Progress) {
	p := oldest
	if len(list) > 0 && list[0].Program != nil && list[0].Program.Version != "" {
		p = *list[0].Program
	}
	if len(list) > 0 && list[0].Leader == node {
		v.risesIn.Store(int64(list[0].RisesIn))
	}
	if v.c.Links.get(node).program == p {
		return
	}
	v.c.Links.update(node, func(l *link) {
		l.program = p
		if len(list) > 0 && list[0].Load != nil {
			l.zone = list[0].Load.Zone
		}
	})
}

// rememberPrograms stores each node's Program in the cluster's settings. It first queries the nodes that have not reported since they
// came up.
func (v *Versions) rememberPrograms(ctx context.Context, s *meta.State) {
	programs := make(map[string]Program)
	for _, n := range s.Nodes() {
		if v.unasked(n.ID) {
			asked, cancel := context.WithTimeout(ctx, statusWithin)
			_, _ = v.c.progress(asked, n.ID) // records the Program as a side effect
			cancel()
		}
		programs[meta.FormatID(n.ID)] = v.program(s, n.ID)
	}
	text, _ := json.Marshal(programs) // cannot fail for strings and numbers
	if has, _ := s.Setting(programsSetting); has != string(text) {
		v.c.Meta.try(ctx, meta.CmdSet, programsSetting, string(text))
	}
}
