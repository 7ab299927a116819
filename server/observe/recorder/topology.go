package recorder

import (
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/commands"
)

// recordTopology records an event for each difference between seen, the previous topology, and the current topology, which it returns.
func (r *Recorder) recordTopology(seen *commands.Topology) *commands.Topology {
	if r.o.Cluster == nil {
		return nil
	}
	now := r.o.Cluster.Topology()
	if seen != nil && now != nil {
		for _, text := range changes(seen, now) {
			r.note(text, false)
		}
	}
	return now
}

// changes describes which nodes joined, left or went down, and which partitions this node newly leads. Each node records only its own
// leadership changes. All nodes record that a node is down, because that node cannot.
func changes(before, now *commands.Topology) (texts []string) {
	for i := range now.Nodes {
		n := &now.Nodes[i]
		was := before.Node(n.ID)
		switch {
		case was == nil && n.State == commands.NodeRemoved:
		case was == nil:
			texts = append(texts, n.Client.String()+" has joined the cluster") // all versions must agree on these texts, see mergeEvents
		case was.State == n.State:
		case n.State == commands.NodeDown:
			texts = append(texts, n.Client.String()+" is down")
		case n.State == commands.NodeRemoved:
			texts = append(texts, was.Client.String()+" has left the cluster")
		}
	}
	var leads []string
	for _, number := range now.Leads(now.Self) {
		if was := before.Partition(number); was != nil && was.Leader != now.Self {
			leads = append(leads, strconv.Itoa(number))
		}
	}
	if self := now.Node(now.Self); self != nil && len(leads) > 0 {
		word := " became leader of partition "
		if len(leads) > 1 {
			word = " became leader of partitions "
		}
		texts = append(texts, self.Client.String()+word+strings.Join(leads, ", "))
	}
	return texts
}
