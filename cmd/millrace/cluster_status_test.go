package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/xq"
)

func TestUpgradeFailsAtANodeOfAnOlderVersion(t *testing.T) {
	older, newer := nodeStatus{Node: xq.Node{ID: "a1", Self: true, Version: "0.8.0", Knows: 8}}, nodeStatus{Node: xq.Node{ID: "b2", State: "up", Knows: 9}}
	s := clusterStatus{Nodes: []nodeStatus{older, newer}}
	if err := s.checkSameVersion(); err == nil || !strings.Contains(err.Error(), "node a1 still runs version 0.8.0") {
		t.Errorf("with a newer member: %v", err)
	}
	s.Nodes[1].State = "removed"
	if err := s.checkSameVersion(); err != nil {
		t.Errorf("with a newer node that was removed: %v", err)
	}
}

// An error can have several lines.
func TestPartitionHasOneRow(t *testing.T) {
	table := partitionTable([]overview.Leader{{Partition: 1, Gives: &stats.SlotMigration{Waits: "connection lost\ntimed out"}}})
	if strings.Count(table, "\n") != 2 || !strings.Contains(table, "connection lost timed out") {
		t.Error(table)
	}
}

func TestStatusNamesFaults(t *testing.T) {
	slow := overview.DiskFault{Condition: "slow", Latency: 0.4}
	r := overview.Report{
		Nodes:      []overview.Node{{ID: "a", Addr: "a:1"}, {ID: "b", Addr: "b:1", DiskFault: slow, Obstacle: "has a slow disk"}},
		LinkFaults: []overview.LinkFault{{From: "b", To: "a", Condition: "broken", OneWay: true}},
	}
	r.Evaluate()
	s := clusterStatus{Nodes: []nodeStatus{{Node: xq.Node{ID: "b"}}, {Node: xq.Node{ID: "a"}}}}
	s.addFaults(&r)
	for _, want := range []string{"The link from b:1 to a:1 is broken.", "Node b:1 has a slow disk: a read or write takes 400 ms.", "Node b:1 leads no partition"} {
		if !strings.Contains(s.String(), want) {
			t.Errorf("no %q in\n%s", want, &s)
		}
	}
	if s.Nodes[0].DiskFault != slow || s.Nodes[0].Obstacle == "" || len(s.LinkFaults) != 1 {
		t.Errorf("the JSON fields: %+v", s)
	}
}

func TestStatusShowsZonesAndUnfinishedRemovals(t *testing.T) {
	s := clusterStatus{Nodes: []nodeStatus{{Node: xq.Node{ID: "a", State: "down"}}}}
	s.addFaults(&overview.Report{Nodes: []overview.Node{{ID: "a", Zone: "eu-1", Leaving: true}}})
	for _, want := range []string{"ZONE\n", "eu-1\n", "down,leaving"} {
		if !strings.Contains(s.String(), want) {
			t.Errorf("no %q in\n%s", want, &s)
		}
	}
}

func TestStatusTellsUnreachableFromDownAndRemoved(t *testing.T) {
	s := clusterStatus{Nodes: []nodeStatus{{Node: xq.Node{ID: "b", State: "down"}}, {Node: xq.Node{ID: "c", State: "down"}}, {Node: xq.Node{ID: "d", State: "removed", Lag: []*int64{nil}}}}}
	s.addFaults(&overview.Report{LinkFaults: []overview.LinkFault{{From: "a", To: "b", Condition: "broken"}}})
	table := strings.Join(strings.Fields(s.String()), " ")
	if !strings.Contains(table, "b unreachable") || !strings.Contains(table, "c down") || strings.Contains(table, "?") {
		t.Error(&s)
	}
}

func TestNodesAreNamedAsTheyArePrinted(t *testing.T) {
	status := func() (*clusterStatus, error) {
		return &clusterStatus{Nodes: []nodeStatus{
			{Node: xq.Node{ID: "a", ClientAddr: "a:1", ClusterAddr: "a:2"}}, {Node: xq.Node{ID: "old", ClientAddr: "a:1", State: "removed"}},
			{Node: xq.Node{ID: "b", ClientAddr: "b:1"}}, {Node: xq.Node{ID: "lost", ClientAddr: "b:1"}},
		}}, nil
	}
	for args, want := range map[string]string{"0 b* a:1 a:2": "[0 b a a]", "b:1": "2 nodes have", "c:1": "0 nodes have"} {
		if got := fmt.Sprint(withNodeIDs(strings.Fields(args), status)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
}
