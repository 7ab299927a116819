package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// Versions 0.2.0 and 0.3.0 apply some scripts of feature level 2 differently. A joining node must adopt
// the cluster's rules whatever the current level, because it may replay older log entries.

// callSince030 is a read-only call that versions before 0.3.0 lack. They reveal their version to members only.
var callSince030 = rpc.Method[rpc.None, rpc.None]{Name: "membership.Clients"}

// describe returns the cluster, for a node that is about to join it.
func (jn *joiner) describe(s *meta.State) peersJSON {
	j := peersOf(s).encode()
	j.Rules020 = &jn.c.o.Rules020
	return j
}

// checkRules rejects a new node of version 0.3.0 or 0.4.0, which cannot adopt the rules of 0.2.0.
func (jn *joiner) checkRules(knows uint32) error {
	if jn.c.o.Rules020 && (knows == 3 || knows == 4) && LevelOf(jn.c.Meta.State()) < 3 {
		return fmt.Errorf("the cluster runs scripts as version 0.2.0 did, so the node's data could diverge: %w", errTooOld)
	}
	return nil
}

// UsesRules020 returns Options.Rules020 for a node that joins the cluster. If an older version has
// described the cluster, it queries the members, and fails if none responds.
func (p *Peers) UsesRules020(ctx context.Context, o mesh.Options) (bool, error) {
	if p.rules020 != nil {
		return *p.rules020, nil
	}
	self := o.Self()
	self.Node = rand.Uint64() // a second mesh with the node's ID would look like a copy of the node
	o.Self = func() mesh.Identity { return self }
	peers := rpc.New(self, mesh.New(o))
	var failures []error
	for _, n := range p.Nodes {
		uses, err := askRules(ctx, peers, n.Addr)
		if uses {
			return true, nil
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("node at %s: %w", n.Addr, err))
		}
	}
	if len(failures) == len(p.Nodes) {
		return false, errors.Join(failures...)
	}
	return false, ctx.Err()
}

// askRules reports whether the node at an address is known to use the rules of 0.2.0.
func askRules(ctx context.Context, peers *rpc.Peers, addr string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, proposeWithin)
	defer cancel()
	_, described, err := hello.CallAddr(ctx, peers, addr, rpc.None{})
	if err != nil {
		return false, err
	}
	if described.Rules020 != nil {
		return *described.Rules020, nil
	}
	_, _, err = callSince030.CallAddr(ctx, peers, addr, rpc.None{})
	if _, responded := errors.AsType[*mesh.RemoteError](err); responded {
		return errors.Is(err, rpc.ErrUnknownMethod), nil
	}
	return false, err
}
