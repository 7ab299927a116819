package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/xq"
)

func newClusterStatus() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show nodes, partition leaders and replication lag",
		Long: "Show all nodes of the cluster, as seen by the node at --addr, which is marked with *.\n\n" +
			"  STATE       unreachable if the node is running, but cut off from this one; removed nodes stay listed\n" +
			"  VOTER       no while the node is joining; learner if it has joined, but max-voters leaves it no vote\n" +
			"  LEADER OF   the partitions that the node leads\n" +
			"  LAG         for each partition, how many log entries the node is behind the leader; ? if unknown\n" +
			"  LEVEL       the feature level of the node's logs, which versions with a lower maximum level cannot read;\n" +
			"              9 of 10 means that the node is at level 9 and its version supports level 10\n" +
			"  IF DOWN     whether writes continue while the node is down\n" +
			"  ZONE        the zone setting, if any node has one\n\n" +
			"Lines below the table name slow or stalled disks, and broken, flapping or slow links between nodes.\n" +
			"With several partitions, a second table shows the replicas of each partition and any migration in progress.",
		Example: "  millrace cluster status --addr 10.0.0.1:6379",
		Args:    noArgs,
	}
	show := newFlagGroup("Output")
	output := addOutput(cmd, show.Flags, clusterStatus{})
	return clusterCommand(cmd, func(c *redisconn.Conn, cmd *cobra.Command, _ []string) error {
		s, err := readClusterStatus(c)
		if err != nil {
			return err
		}
		return output.write(cmd.OutOrStdout(), s, s.String())
	}, show)
}

// clusterStatus holds the replies to MILLRACE NODES and MILLRACE LEVEL.
type clusterStatus struct {
	Nodes []nodeStatus `json:"nodes"`
	Level int          `json:"level"` // feature level of the cluster's logs; 0 if unknown
	Known int          `json:"known"` // highest feature level that all nodes support
	// RisesIn is the number of seconds until the cluster upgrades automatically to the feature level in Known. It is 0 if the cluster
	// has already upgraded, or if the time is unknown.
	RisesIn int64 `json:"rises_in_seconds"`
	// Partitions is nil if the node does not report them.
	Partitions []overview.Leader `json:"partitions,omitempty"`
	// LinkFaults lists the links that are broken, flapping or slow.
	LinkFaults []overview.LinkFault `json:"link_faults,omitempty"`
	// Archive is the status of log archiving. It is zero if backup-log is off.
	Archive        stats.ArchiveStatus `json:"archive,omitzero"`
	notes          []string            // the faults, and why nodes lead nothing
	refused        bool                // no node accepts writes
	showPartitions bool                // whether to print the table of partitions
}

// nodeStatus is a row of MILLRACE NODES.
type nodeStatus struct {
	xq.Node
	// Without describes the impact of this node being down. It is nil if the queried node does not report it.
	Without *overview.Without `json:"without"`
	// These fields are as in overview.Node.
	Zone      string             `json:"zone,omitempty"`
	Leaving   bool               `json:"leaving,omitempty"`
	DiskFault overview.DiskFault `json:"disk_fault,omitzero"`
	Obstacle  string             `json:"leader_obstacle,omitempty"`

	cutOff bool // it is running, but has a broken link
}

// knownAddress returns "" for an address without a host: the node was removed, or has not yet
// served clients.
func knownAddress(addr string) string {
	if strings.HasPrefix(addr, ":") {
		return ""
	}
	return addr
}

// formatNumbers lists the numbers, with ? for an unknown one.
func formatNumbers(n []*int64) string {
	words := make([]string, len(n))
	for i, number := range n {
		words[i] = "?"
		if number != nil {
			words[i] = strconv.FormatInt(*number, 10)
		}
	}
	return strings.Join(words, ",")
}

func readClusterStatus(c *redisconn.Conn) (*clusterStatus, error) {
	nodes, err := xq.NodesOf(call(c, "nodes"))
	if err != nil {
		return nil, err
	}
	s := &clusterStatus{Nodes: make([]nodeStatus, len(nodes))}
	for i, n := range nodes {
		n.ClusterAddr, n.ClientAddr = knownAddress(n.ClusterAddr), knownAddress(n.ClientAddr)
		s.Nodes[i].Node = n
	}
	levels := redisconn.FieldsOf(call(c, "level").Val()) // the user may lack the permission
	s.Level = int(levels.Int("level"))
	s.Known = int(levels.Int("known"))
	s.RisesIn = levels.Int("rises-in")
	s.loadOverview(c)
	return s, nil
}

// loadOverview fills in the partitions, and the impact of each node being down, from MILLRACE OVERVIEW. A node that is still starting
// does not report them.
func (s *clusterStatus) loadOverview(c *redisconn.Conn) {
	r, err := readOverview(c)
	if err != nil || len(r.Leaders) == 0 {
		return
	}
	s.Partitions, s.showPartitions = r.Leaders, r.Arranged()
	s.Archive, s.refused = r.Archive(), r.NoneWrites()
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.State != "removed" {
			w := r.Without(n.ID)
			n.Without = &w
		}
	}
	s.addFaults(r)
}

// addFaults copies the zones, and what blocks or slows nodes, from the report.
func (s *clusterStatus) addFaults(r *overview.Report) {
	s.LinkFaults = r.LinkFaults
	for i := range s.Nodes {
		n := &s.Nodes[i]
		n.cutOff = r.HasBrokenLink(n.ID)
		if at := slices.IndexFunc(r.Nodes, func(o overview.Node) bool { return o.ID == n.ID }); at >= 0 {
			n.DiskFault, n.Obstacle = r.Nodes[at].DiskFault, r.Nodes[at].Obstacle
			n.Zone, n.Leaving = r.Nodes[at].Zone, r.Nodes[at].Leaving
		}
	}
	if refusal := r.Refusal(); refusal != "" {
		s.notes = append(s.notes, strings.TrimSpace(refusal))
	}
	for _, f := range r.Faults() {
		s.notes = append(s.notes, f.About+" "+f.Text)
	}
	s.notes = append(s.notes, r.Obstacles()...)
}

// writesWithout describes whether writes continue without the node.
func (s *clusterStatus) writesWithout(n *nodeStatus) string {
	switch {
	case n.Without == nil:
		return "-"
	case s.Archive.Follows():
		return "standby, no writes"
	case n.Without.Stopped || s.refused:
		return "writes already stopped"
	case n.Without.Restart != "":
		return "writes stop"
	}
	return "writes continue"
}

// String returns the status as a table. If all nodes support a newer feature level, it also states when the cluster will upgrade.
func (s *clusterStatus) String() string {
	var b strings.Builder // writing to it never fails
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "NODE\tSTATE\tCLUSTER ADDRESS\tCLIENT ADDRESS\tVOTER\tLEADER OF\tLAG\tVERSION\tLEVEL\tIF DOWN"+s.zoneCell("ZONE"))
	for i := range s.Nodes {
		n := &s.Nodes[i]
		self, votes := "", "no"
		if n.Self {
			self = "*"
		}
		if n.Voter {
			votes = "yes"
		}
		if n.Voter && len(s.Partitions) > 0 && slices.Contains(s.Partitions[0].Learners, n.ID) {
			votes = "learner"
		}
		fmt.Fprintf(t, "%s%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s%s\n",
			n.ID, self, n.state(), orDash(n.ClusterAddr), orDash(n.ClientAddr), votes, orDash(formatNumbers(n.Leads)), n.lag(), orDash(n.Version), n.levels(), s.writesWithout(n), s.zoneCell(n.Zone))
	}
	t.Flush()
	if s.showPartitions {
		b.WriteString("\n" + partitionTable(s.Partitions))
	}
	if len(s.notes) > 0 {
		b.WriteString("\n")
	}
	for _, note := range s.notes {
		b.WriteString(display.Text(note).String() + "\n")
	}
	if brief := s.Archive.Brief(); brief != "" {
		b.WriteString("\n" + brief)
		if s.Archive.Trouble != "" {
			b.WriteString(": " + cell(s.Archive.Trouble))
		}
		b.WriteString("\n")
	}
	if s.Known <= s.Level || s.Archive.Follows() { // a standby follows the level of its primary
		return b.String()
	}
	when := "within an hour"
	if s.RisesIn > 0 {
		when = fmt.Sprintf("in %d minutes", (s.RisesIn+59)/60)
	}
	fmt.Fprintf(&b, "\nAll nodes support feature level %d. The cluster upgrades to it %s; to upgrade now, run: millrace cluster upgrade\n", s.Known, when)
	return b.String()
}

// zoneCell returns a cell of the last column, which is omitted if no node has a zone.
func (s *clusterStatus) zoneCell(text string) string {
	if !slices.ContainsFunc(s.Nodes, func(n nodeStatus) bool { return n.Zone != "" }) {
		return ""
	}
	return "\t" + orDash(cell(text))
}

func (n *nodeStatus) state() string {
	if n.State != "down" {
		return n.State
	}
	state := n.State
	if n.cutOff {
		state = "unreachable"
	}
	if n.Leaving {
		state += ",leaving"
	}
	return state
}

// lag formats the node's lag. A removed node has no replicas.
func (n *nodeStatus) lag() string {
	if n.State == "removed" {
		return "-"
	}
	return orDash(formatNumbers(n.Lag))
}

// orDash returns a dash for an empty string, which means none or unknown.
func orDash(text string) string {
	if text == "" {
		return "-"
	}
	return text
}

// levels formats the feature level of the node's logs, followed by the highest level that the node supports if that is higher.
func (n *nodeStatus) levels() string {
	switch {
	case n.Level == 0:
		return "-"
	case n.Knows > n.Level:
		return fmt.Sprintf("%d of %d", n.Level, n.Knows)
	}
	return strconv.Itoa(n.Level)
}
