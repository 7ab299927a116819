package console

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// nodes is the data of the Nodes page.
type nodes struct {
	*overview.Report
	Happened                    []event
	LogLines                    []logLine // recent log lines of the nodes
	MayBackUp                   bool      // the user may start a backup
	mayStop, maySplit, mayMerge bool      // the user may restart nodes, split partitions and merge them
}

// Versions lists the distinct versions of the nodes.
func (n *nodes) Versions() string {
	var all []string
	for i := range n.Nodes {
		if v := n.Nodes[i].Version; v != "" && !slices.Contains(all, v) {
			all = append(all, v)
		}
	}
	return strings.Join(all, ", ")
}

// MayRestart describes whether a node can be restarted now.
func (n *nodes) MayRestart(node overview.Node) string {
	w := n.Without(node.ID)
	switch {
	case node.State == "down" && n.HasBrokenLink(node.ID):
		return "Running, but unreachable from this node"
	case node.State == "down" && node.Since.IsZero():
		return "Down: start it"
	case node.State == "down":
		return "Down since " + display.Clock(node.Since, n.At) + ": start it"
	case n.Standalone:
		return "Causes downtime"
	case w.Restart != "":
		return "No: " + w.Restart
	}
	return "Yes"
}

// Restarts reports whether the page offers to restart a node. It does so only if clients can write without that node, or if the node
// is standalone.
func (n *nodes) Restarts(node overview.Node) bool {
	return n.mayStop && node.State == "up" && (n.Standalone || n.Without(node.ID).Restart == "")
}

// Copy describes the state of a partition's replica on a node that is not its leader.
func (n *nodes) Copy(l overview.Leader, node overview.Node) string {
	behind, reported := l.Behind[node.ID]
	switch votes := len(l.Voters) == 0 || slices.Contains(l.Voters, node.ID); {
	case node.State == "down" && (votes || slices.Contains(l.Learners, node.ID)):
		if n.HasBrokenLink(node.ID) {
			return "Unreachable"
		}
		return "Down"
	case !votes && l.Moves != nil && slices.Contains(l.Moves.To, node.ID):
		return fmt.Sprintf("Learner, %d%% copied", l.Moves.Percent)
	case reported && !votes:
		return "Learner, " + display.Count(int(behind), "log entry", "log entries") + " behind"
	case !votes:
		return "–"
	case n.Lacks(&l, node.ID) != "":
		return "Follower (" + withoutVerb(n.Lacks(&l, node.ID)) + ")"
	}
	return "Follower"
}

// withoutVerb shortens a predicate such as "has a stalled disk" to "stalled disk".
func withoutVerb(text string) string {
	for _, prefix := range []string{"is ", "has ", "a "} {
		text = strings.TrimPrefix(text, prefix)
	}
	return text
}

// Does describes a partition's slot migration or rebalancing in progress.
func (n *nodes) Does(l overview.Leader) string { return l.State(n.Addr) }

// Before returns the current nodes of a partition whose replicas are being moved, or "" if there is no move that can be canceled.
func (n *nodes) Before(l overview.Leader) string {
	if l.Moves == nil || len(l.Moves.To) == 0 || l.Gives != nil {
		return ""
	}
	return strings.Join(l.Voters, " ")
}

// Errors counts the errors among the log lines.
func (n *nodes) Errors() (count int) {
	for _, line := range n.LogLines {
		if line.Bad {
			count++
		}
	}
	return count
}

// logLine is a line of a node's log.
type logLine struct {
	overview.Event
	Node string
}

// maxLogLines is the maximum number of log lines on the page, across all nodes.
const maxLogLines = 40

func loadNodes(r *request) (string, any, error) {
	report, err := r.report()
	if err != nil {
		return "", nil, err
	}
	n := &nodes{Report: report, MayBackUp: r.may("MILLRACE", "BACKUP", "NOW"), mayStop: r.may("MILLRACE", "RESTART")}
	n.maySplit, n.mayMerge = r.may("MILLRACE", "SPLIT", 0), r.may("MILLRACE", "MERGE", 0)
	for i := range report.Nodes {
		for _, e := range report.Nodes[i].Events {
			n.LogLines = append(n.LogLines, logLine{e, report.Nodes[i].Addr})
		}
	}
	n.Happened = r.recentEvents(r.now())
	slices.SortStableFunc(n.LogLines, func(a, b logLine) int { return b.At.Compare(a.At) })
	n.LogLines = n.LogLines[:min(len(n.LogLines), maxLogLines)]
	return "Nodes", n, nil
}

// restartNode restarts a node. A node cannot serve live updates during its own restart, so in that case the response is a page that
// redirects back later.
func restartNode(r *request) (string, error) {
	id, addr := r.PostFormValue("id"), r.PostFormValue("addr")
	message := "Restarting " + addr + ". It takes a snapshot first, to speed up its startup."
	if id == "" {
		if err := r.confirmDowntime(addr); err != nil {
			return "", err
		}
		err := r.do("MILLRACE", "RESTART").Err()
		if err == nil {
			err = &outcome{message: message, page: awayPage, title: "Restarting", data: message, back: "/nodes"}
		}
		return "", err
	}
	err := r.do("MILLRACE", "RESTART", id).Err()
	return message, err
}

// confirmDowntime asks before the restart of a standalone node.
func (r *request) confirmDowntime(addr string) error {
	report, err := r.report()
	if err != nil || !report.Standalone {
		return err
	}
	const note = "This is a standalone node: all clients are disconnected, and cannot read or write until it has started again."
	return (&question{Text: "Restart " + addr + "?", Button: "Restart node", Note: note}).ask(r)
}

var awayPage = &page{name: "away", nav: "/nodes"}

func backUpNow(r *request) (string, error) {
	name, err := r.do("MILLRACE", "BACKUP", "NOW").Text()
	return "Started backup " + name + ".", err
}

func addNode(r *request) (string, error) {
	addr := r.PostFormValue("addr")
	err := r.do("MILLRACE", "ADD", addr).Err()
	return "Added node " + addr + ". It is catching up.", err
}

// removeNode requires the node's address as confirmation, because a removed node can never rejoin under its ID.
func removeNode(r *request) (string, error) {
	id, addr := r.PostFormValue("id"), r.PostFormValue("addr")
	if r.PostFormValue("sure") != addr {
		return "", errors.New("the node was not removed: type " + addr + " to confirm its removal")
	}
	err := r.do("MILLRACE", "REMOVE", id).Err()
	return "Removed node " + addr + ".", err
}

func keepNode(r *request) (string, error) {
	err := r.do("MILLRACE", "KEEP", r.PostFormValue("id")).Err()
	return "Canceled the removal of node " + r.PostFormValue("addr") + ". The node is restarting.", err
}

func cancelMigration(r *request) (string, error) {
	err := r.do("MILLRACE", "CANCEL").Err()
	return "Canceled the slot migration. Slots that have already migrated stay where they are.", err
}

func placePartition(r *request) (string, error) {
	partition := r.PostFormValue("partition")
	words := []any{"PLACE", partition}
	for id := range strings.FieldsSeq(r.PostFormValue("nodes")) {
		words = append(words, id)
	}
	err := r.do("MILLRACE", words...).Err()
	return "Partition " + partition + " is pinned to its current nodes. To unpin it, run millrace cluster place " + partition + ".", err
}
