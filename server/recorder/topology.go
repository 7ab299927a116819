package recorder

import (
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/commands"
)

// look marks what has changed in the cluster since it was last looked at, and returns what it is now.
func (r *Recorder) look(seen *commands.Topology) *commands.Topology {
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

// changes says which nodes came and went, and what this node leads now. Each node tells only its own leadership, and all tell
// of nodes that are down, which can't do it themselves.
func changes(before, now *commands.Topology) (texts []string) {
	for i := range now.Nodes {
		n := &now.Nodes[i]
		was := before.Node(n.ID)
		switch {
		case was == nil && n.State == commands.NodeRemoved:
		case was == nil:
			texts = append(texts, n.Client.String()+" has joined the cluster")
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
		word := " leads partition "
		if len(leads) > 1 {
			word = " leads partitions "
		}
		texts = append(texts, self.Client.String()+word+strings.Join(leads, ", "))
	}
	return texts
}
