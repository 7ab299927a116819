package overview

import (
	"slices"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/cluster/fitness"
)

// Faults lists the faulty disks and links of a cluster, as one node sees them.
type Faults struct {
	Disks []FaultyDisk
	Links []LinkFault
}

// FaultyDisk is a fault with the ID and the client address of its node.
type FaultyDisk struct {
	Node, Addr string
	DiskFault
}

// DiskFault describes a disk that is slow or stalled. It is zero for a healthy disk.
type DiskFault struct {
	Condition fitness.Condition `json:"condition"`
	Latency   float64           `json:"latency_seconds"` // of its latest or its unfinished log write
}

// LinkFault describes a link between two running nodes that is broken, flapping or slow.
type LinkFault struct {
	From      string            `json:"from"` // node IDs
	To        string            `json:"to"`
	Condition fitness.Condition `json:"condition"`
	OneWay    bool              `json:"one_way"` // From cannot connect to To, but To can connect to From
	RoundTrip float64           `json:"round_trip_seconds,omitempty"`

	FromAddr, ToAddr string `json:"-"` // client addresses, for the metrics
}

// SetFaults records the faulty disks and links of the report's nodes.
func (r *Report) SetFaults(f Faults) {
	for _, d := range f.Disks {
		if n := r.node(d.Node); n != nil {
			n.DiskFault = d.DiskFault
		}
	}
	r.LinkFaults = append(r.LinkFaults, f.Links...)
}

// unresponsive is the condition of a link that has failed a test, but is not known to be broken.
const unresponsive fitness.Condition = "not responding"

// DoubtLink keeps a link from counting toward a quorum in Without.
func (r *Report) DoubtLink(a, b string) {
	known := slices.ContainsFunc(r.LinkFaults, func(l LinkFault) bool {
		return l.Condition != fitness.Slow && (l.From == a && l.To == b || l.From == b && l.To == a)
	})
	if !known {
		r.LinkFaults = append(r.LinkFaults, LinkFault{From: a, To: b, Condition: unresponsive})
	}
}

// DoubtNode keeps a node from counting toward a quorum in Without.
func (r *Report) DoubtNode(id string) {
	if n := r.node(id); n != nil {
		n.doubted = true
	}
}

func (n *Node) stalled() bool { return n.DiskFault.Condition == fitness.Stalled }

// HasBrokenLink reports whether a node is running, but is cut off from another one. Its state is
// "down" if that is the queried node.
func (r *Report) HasBrokenLink(id string) bool {
	return slices.ContainsFunc(r.LinkFaults, func(l LinkFault) bool { return l.Condition == fitness.Broken && (l.From == id || l.To == id) })
}

// isDead reports whether no other node has any connection with a node.
func (r *Report) isDead(n *Node) bool { return n.State == "down" && !r.HasBrokenLink(n.ID) }

const diskRemedy = "Check its volume, or replace the node."

// linksThatAre returns a check for the links in one of the conditions.
func linksThatAre(conditions ...fitness.Condition) func(*Report) {
	return func(r *Report) {
		for _, l := range r.LinkFaults {
			if slices.Contains(conditions, l.Condition) {
				r.add(r.describeLink(l))
			}
		}
	}
}

func (r *Report) describeLink(l LinkFault) Finding {
	i := Finding{About: "The " + r.linkName(l), Says: "is " + string(l.Condition)}
	switch {
	case l.Condition == fitness.Broken && l.OneWay:
		i.More = "The opposite direction works. Check firewalls and routes to the cluster address of " + r.Addr(l.To) + "."
	case l.Condition == fitness.Broken:
		i.More = "Both nodes are running. Check firewalls and routes to their cluster addresses."
	case l.Condition == fitness.Flapping:
		i.More = "It is interrupted repeatedly. Check the network for packet loss."
	default:
		i.Says += ": a round trip takes " + display.Short(l.RoundTrip)
		i.More = "This is expected between regions; otherwise check the network."
	}
	return i
}

func (r *Report) linkName(l LinkFault) string {
	if l.OneWay {
		return "link from " + r.Addr(l.From) + " to " + r.Addr(l.To)
	}
	return "link between " + r.Addr(l.From) + " and " + r.Addr(l.To)
}

// Faults returns the findings about what blocks or slows nodes that are running.
func (r *Report) Faults() []Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(i Finding) bool { return !i.Kind.is(fault) })
}

// Obstacles returns a sentence for each node that leads nothing because of a current or recent fault.
// These are not warnings.
func (r *Report) Obstacles() (all []string) {
	for i := range r.Nodes {
		if n := &r.Nodes[i]; n.Obstacle != "" {
			all = append(all, r.about(n)+" leads no partition: it "+n.Obstacle+".")
		}
	}
	return all
}

// commits reports whether a group with these voters can commit with only the usable ones, and without
// the links that are in one of the conditions. It also returns those links between usable voters.
func (r *Report) commits(voters, usable []string, failed ...fitness.Condition) (ok bool, links []problem) {
	faults := slices.DeleteFunc(slices.Clone(r.LinkFaults), func(l LinkFault) bool {
		return !slices.Contains(failed, l.Condition) || !slices.Contains(usable, l.From) || !slices.Contains(usable, l.To)
	})
	if len(faults) == 0 {
		return len(usable) > len(voters)/2, nil
	}
	// Clients evaluate reports too, so the assessment is rebuilt, with positions in voters as IDs.
	a := fitness.Assessment{Links: map[fitness.Pair]fitness.Link{}}
	var all, down []uint64
	for i, id := range voters {
		for _, other := range all {
			a.Links[fitness.PairOf(uint64(i), other)] = fitness.Link{FromA: true, FromB: true}
		}
		all = append(all, uint64(i))
		if !slices.Contains(usable, id) {
			down = append(down, uint64(i))
		}
	}
	for _, l := range faults {
		delete(a.Links, fitness.PairOf(uint64(slices.Index(voters, l.From)), uint64(slices.Index(voters, l.To))))
		links = append(links, problem{"the " + r.linkName(l), "is " + string(l.Condition), "repair the network"})
	}
	return a.CommitsWithout(all, down...), links
}
