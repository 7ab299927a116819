package cluster

import (
	"fmt"

	"github.com/millrace-io/millrace/server/cluster/meta"
)

// Versions 0.2.0 and 0.3.0 apply some scripts of feature level 2 differently. A joining node must adopt
// the cluster's rules whatever the current level, because it may replay older log entries.

// describe returns the cluster, for a node that is about to join it.
func (jn *joiner) describe(s *meta.State) peersJSON {
	j := peersOf(s).encode()
	j.Rules020 = &jn.c.o.Rules020
	return j
}

// UsesRules020 returns Options.Rules020 for a node that joins the cluster.
func (p *Peers) UsesRules020() (bool, error) {
	if p.rules020 == nil {
		return false, fmt.Errorf("a member runs version 0.4.0 or earlier: %w", ErrOldPeer)
	}
	return *p.rules020, nil
}
