package top

import (
	"cmp"
	"fmt"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func (p *page) history(h *overview.History) {
	if len(h.Added) == 0 {
		p.heading("Last hour", "available from the second minute after the node's first start")
		return
	}
	p.heading("Last hour", "")
	perSecond := func(n float64) string { return display.Decimal(n) + " /s" }
	for _, f := range []struct {
		name   string
		values []float64
		words  func(float64) string
	}{
		{"Entries added", h.Added, perSecond},
		{"Acknowledged (all groups)", h.Acknowledged, perSecond},
		{"Max consumer group lag", h.Behind, display.Short},
		{"p99 write latency", h.Synced, display.Short},
	} {
		now := "?"
		if last := len(f.values) - 1; last >= 0 && f.values[last] >= 0 {
			now = f.words(f.values[last])
		}
		text := fmt.Sprintf("%-29s  %8s", f.name, now)
		if available := p.width - len(text) - gap; available >= 10 {
			text += "  " + p.plot.Styled(plot(f.values, h.Every, available))
		}
		p.lines = append(p.lines, cut(text, p.width))
	}
}

func (p *page) streams(r *overview.Report) {
	shown := r.Streams[:min(len(r.Streams), overview.BriefStreams)]
	more := "by write rate"
	if len(shown) < r.InAll {
		more += ", " + display.Number(int64(len(shown))) + " of " + display.Number(int64(r.InAll))
	}
	if len(shown) > 0 && shown[0].Late() {
		more = "lagging groups first, then " + more
	}
	p.heading("Streams", more)
	t := table{titles: []string{"Stream", "Consumer groups", "Added/s", "Entries"}, texts: 1, hideOrder: []int{3, 2, 1}}
	for i := range shown {
		s := &shown[i]
		stream := name(s.Name)
		if s.Database > 0 {
			stream += fmt.Sprintf(" (db%d)", s.Database)
		}
		status := cmp.Or(s.Incomplete(), s.Brief().String())
		t.add(s.Late() || s.Incomplete() != "", stream, status, s.Total(display.Decimal(float64(s.Added)/60)), s.Total(display.Number(int64(s.Length))))
	}
	p.lines = append(p.lines, t.lines(p.width, p.colours)...)
}

func (p *page) nodes(r *overview.Report) {
	p.heading("Nodes", "")
	t := table{titles: []string{"Node", "State", "Disk free", "Memory", "p99 write", "Leader", "Lag", "Clients", "Version"}, hideOrder: []int{7, 4, 8, 6, 5, 3, 2, 1}}
	for i := range r.Nodes {
		n := &r.Nodes[i]
		state := n.State
		if state == "down" && r.HasBrokenLink(n.ID) {
			state = "unreachable"
		}
		if !n.Since.IsZero() {
			state += " " + display.Age(r.At.Sub(n.Since))
		}
		disk, memory, synced, clients := "", "", "", ""
		if n.Known {
			disk, memory, synced, clients = diskOf(n), display.Bytes(n.Memory), display.Short(n.Synced), display.Number(int64(n.Clients))
			if n.MaxMemory > 0 {
				memory += " of " + display.Bytes(n.MaxMemory)
			}
		}
		leads, lag := "", ""
		if !r.Standalone {
			leads, lag = leadership(r.Leaders, n.ID)
		}
		t.add(n.State == "down", n.Addr, state, disk, memory, synced, leads, lag, clients, n.Version)
	}
	p.lines = append(p.lines, t.lines(p.width, p.colours)...)
}

// diskOf formats a node's free disk space.
func diskOf(n *overview.Node) string {
	switch {
	case n.DiskFree < 0:
		return "?"
	case n.DiskSize == 0:
		return display.Bytes(n.DiskFree)
	}
	return display.Bytes(n.DiskFree) + " of " + display.Bytes(n.DiskSize)
}

// leadership returns how many partitions a node leads, and its total lag in log entries in the other partitions.
func leadership(all []overview.Leader, node string) (leads, lag string) {
	led, lacks, known := 0, uint64(0), false
	for _, l := range all {
		if l.Node == node {
			led++
		}
		if n, ok := l.Behind[node]; ok {
			lacks, known = lacks+n, true
		}
	}
	if known {
		lag = display.Number(int64(lacks))
	}
	return fmt.Sprintf("%d of %d", led, len(all)), lag
}
