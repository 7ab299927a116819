package web

import "github.com/millrace-io/millrace/server/observe/overview"

// faults writes a sample for each faulty disk and link of the cluster. Healthy ones have none, because
// the number of links grows with the square of the number of nodes.
func (p *page) faults(f overview.Faults) {
	const disk, link = "millrace_disk_fault", "millrace_link_fault"
	p.Begin(disk, "1 while the disk of the node in the label is slow or stalled; otherwise absent.", gauge)
	for _, d := range f.Disks {
		p.Sample(disk, labels("node_id", d.Node, "addr", d.Addr, "condition", string(d.Condition)), 1)
	}
	p.Begin(link, "1 while the link between two running nodes is broken, flapping or slow; otherwise absent.", gauge)
	for _, l := range f.Links {
		direction := "both"
		if l.OneWay {
			direction = "one-way"
		}
		p.Sample(link, labels("from_id", l.From, "from", l.FromAddr, "to_id", l.To, "to", l.ToAddr,
			"direction", direction, "condition", string(l.Condition)), 1)
	}
}
