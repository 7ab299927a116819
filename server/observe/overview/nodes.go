package overview

import (
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// noClient starts the warnings that affect all clients, such as "No client can write".
const noClient = "No client"

func (r *Report) checkLeaders() {
	var without []int
	needed := 0
	for _, l := range r.Leaders {
		if r.isNew(&l) {
			continue
		}
		needed++
		if l.Node == "" {
			without = append(without, l.Partition)
		}
	}
	var wait []*Node
	for i := range r.Nodes {
		if r.Nodes[i].Writes.State == WritesNoLeader {
			wait = append(wait, &r.Nodes[i])
		}
	}
	i := Finding{Kind: Leaderless, Bad: true, More: "A quorum (a majority of the nodes) must be up."}
	if voters := r.lostVoters(); voters != "" {
		i.More = voters
	}
	switch {
	case len(without) == 0:
		return
	case len(r.Nodes) > 0 && r.HasBrokenLink(r.Nodes[0].ID) && r.quorumLoss() == "":
		i.About, i.More = r.about(&r.Nodes[0]), "Use another node."
		i.Says = "cannot reach the " + display.Plural(len(without), "leader of partition ", "leaders of partitions ") + display.List(without)
	case len(without) == needed:
		i.About, i.Says = noClient, "can write"+r.since(wait)+": no partition has a leader"
	default:
		i.About = display.Plural(len(without), "Partition", "Partitions") + " " + display.List(without)
		i.Says = display.Plural(len(without), "has", "have") + " no leader: commands on " + display.Plural(len(without), "its", "their") + " keys are blocked" + r.since(wait)
	}
	r.add(i)
}

// lostVoters names the voters that a quorum lacks, unless all nodes are voters. Otherwise it returns "".
func (r *Report) lostVoters() string {
	for _, g := range r.quorums() {
		if usable, gone := r.available(g.Voters, r.cannotStore); len(gone) > 0 && len(gone) >= len(usable) && len(g.Voters) < len(r.Nodes) {
			return fmt.Sprintf("A quorum needs %d of the %d voters, but %s.", len(g.Voters)/2+1, len(g.Voters), describeProblems(gone))
		}
	}
	return ""
}

// checkWrites reports why clients cannot write, and on which nodes. A leaderless partition is reported once, not per node.
func (r *Report) checkWrites() {
	var reasons []Writes // deduplicated
	on := make(map[Writes][]*Node)
	var refuse []*Node
	up, full := 0, false
	for i := range r.Nodes {
		n := &r.Nodes[i]
		if !r.isDead(n) {
			up++
		}
		w := n.Writes
		w.ToFree = 0 // nodes with the same reason share a finding
		if n.Refuses && w.State == writesUnknown {
			w = WritesOf(&Facts{DiskFull: true}) // version 0.2.0 reports only Refuses
		}
		if !w.Refused() || w.State == WritesNoLeader || w.State == WritesStandby {
			continue
		}
		refuse = append(refuse, n)
		full = full || w.State == WritesNoDisk
		if at := slices.IndexFunc(reasons, func(o Writes) bool { return o.State == WritesWait && w.State == WritesWait }); at >= 0 {
			w = reasons[at] // the wait times differ slightly between nodes
		}
		if on[w] == nil {
			reasons = append(reasons, w)
		}
		on[w] = append(on[w], n)
	}
	for _, w := range reasons {
		i := Finding{Kind: Refuses, Bad: w.Alarms(), About: "Clients", Says: "cannot write on " + addrs(on[w]) + r.since(on[w]) + ": " + w.Why, More: w.Do + "."}
		switch {
		case w.State == WritesFewDisks && full:
			continue // omit this warning: the full disks that cause it have their own
		case len(on[w]) == up:
			i.About, i.Says = noClient, "can write"+r.since(refuse)+": "+w.Why
		case len(refuse) == up:
			i.About, i.Says = noClient, "can write"+r.since(refuse)+": "+w.Why+" on "+addrs(on[w])
		}
		r.add(i)
	}
}

// since returns the time since which all the nodes have refused writes, such as " since 10:31". It returns "" if any node does not
// report the time.
func (r *Report) since(nodes []*Node) string {
	var last time.Time
	for _, n := range nodes {
		if n.RefusedSince.IsZero() {
			return ""
		}
		if n.RefusedSince.After(last) {
			last = n.RefusedSince
		}
	}
	if last.IsZero() {
		return ""
	}
	return " since " + display.Clock(last, r.At)
}

func (r *Report) about(n *Node) string {
	if r.Standalone {
		return "The node"
	}
	return "Node " + n.Addr
}

// certificateWarning is how long before its expiry a certificate causes a warning.
const certificateWarning = 14 * 24 * time.Hour

// maxPacksBehind is how many seconds cold entries may wait to be written before they cause a warning.
const maxPacksBehind = 10

// runsOtherVersion reports whether a node's version is known, and differs from the queried node's.
func (r *Report) runsOtherVersion(n Node) bool {
	return n.Version != "" && n.Version != r.Nodes[0].Version
}

// checkNodes reports problems of individual nodes. It treats the queried node's version as the newest, and any other version as not
// yet upgraded.
func (r *Report) checkNodes() {
	start := "Start it, or remove it if it is permanently lost."
	if r.writeObstacle() != "" {
		start = "Start it." // removing a node needs a quorum
	}
	for i := range r.Nodes {
		n := &r.Nodes[i]
		ends := n.CertEnds.Sub(r.At)
		down := "is down"
		if !n.Since.IsZero() {
			down = "has been down since " + display.Clock(n.Since, r.At)
		}
		if n.Leaving {
			down += ", and its removal is not finished"
		}
		for _, check := range []struct {
			is   bool
			item Finding
		}{
			{r.isDead(n), Finding{Kind: Down, Bad: true, Says: down, More: start}},
			{n.Running > 0 && !n.Writes.Refused(), Finding{Kind: Busy, Says: "has been running a command or script for " + display.Short(n.Running),
				More: "Other commands on its partition wait. SLOWLOG GET lists it when it has finished."}},
			{n.Differing > 0, Finding{Kind: Differs, Bad: true, Says: "has " + display.Count(n.Differing, "replica", "replicas") + " that diverged from the other replicas",
				More: "The node repairs them automatically. Keep its log and report this as a bug."}},
			{n.DiskLow && !n.Refuses, Finding{Kind: DiskLow, Says: "has " + display.Bytes(n.DiskFree) + " of free disk space, not enough for " + n.needsDiskFor(),
				More: "Free up space, or writes will be rejected" + n.fullIn(r.At) + "."}},
			{n.fills() && !n.DiskLow && !n.Refuses, Finding{Kind: DiskFills, Says: "will run out of disk space" + n.fullIn(r.At) + " at the current rate",
				More: "Free space: " + display.Bytes(n.DiskFree) + ". Free up more, or writes will be rejected when the disk is full."}},
			{n.MemoryLow && n.Writes.State != WritesNoMemory, Finding{Kind: MemoryLow, Says: "is using " + display.Bytes(n.Memory) + " of its " + display.Bytes(n.MaxMemory) + " memory limit",
				More: "Trim streams or raise maxmemory."}},
			{n.ColdEntries.Damaged > 0, Finding{Kind: ColdDamaged, Bad: true, Says: "has corrupt or missing pack files (cold entries)",
				More: "Its log lists them. They are repaired automatically if another node has a copy; if this warning persists, stop the node and run millrace check."}},
			{n.ColdEntries.Behind >= maxPacksBehind, Finding{Kind: ColdBehind, Says: "is receiving entries faster than it can move cold entries to disk",
				More: "Writes will be rejected when memory is full. Check its log and the disk's throughput."}},
			{n.SaveFailed, Finding{Kind: Unsaved, Says: "failed to write its last snapshot",
				More: "The write-ahead log keeps growing, and a restart will take longer. See the node's log for the cause."}},
			{n.Backups.Left, Finding{Kind: BackupLeft, Says: "is responsible for backups, but has no backup-to setting",
				More: "Another node takes them, with a delay. Use CONFIG SET to set backup-to on all nodes."}},
			{!n.CertEnds.IsZero() && ends <= 0, Finding{Kind: CertEnded, Bad: true, Says: "has an expired TLS certificate",
				More: "Clients that verify it cannot connect. Replace the certificate file; no restart is needed."}},
			{!n.CertEnds.IsZero() && ends > 0 && ends < certificateWarning, Finding{Kind: CertEnds, Says: "has a TLS certificate that expires on " + n.CertEnds.Format("2 January"),
				More: "Replace the certificate file; no restart is needed."}},
			{r.runsOtherVersion(*n), Finding{Kind: Older, Says: "runs version " + n.Version + ", but the queried node runs " + r.Nodes[0].Version}},
			{n.State == "up" && !n.Known && !n.stalled(), Finding{Kind: NoStats, Says: "has not reported its status", More: "It is starting or overloaded."}},
		} {
			if check.is {
				check.item.About = r.about(n)
				r.add(check.item)
			}
		}
	}
}

// addrs lists the addresses of nodes.
func addrs(nodes []*Node) string {
	words := make([]string, len(nodes))
	for i, n := range nodes {
		words[i] = n.Addr
	}
	return display.And(words)
}
