package main

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/server/observe/overview"
)

func TestUpgradeFailsAtANodeOfAnOlderVersion(t *testing.T) {
	older, newer := nodeStatus{ID: "a1", Self: true, Version: "0.3.0", Knows: 3}, nodeStatus{ID: "b2", State: "up", Knows: 4}
	s := clusterStatus{Nodes: []nodeStatus{older, newer}}
	if err := s.checkSameVersion(); err == nil || !strings.Contains(err.Error(), "node a1 still runs version 0.3.0") {
		t.Errorf("with a newer member: %v", err)
	}
	s.Nodes[1].State = "removed"
	if err := s.checkSameVersion(); err != nil {
		t.Errorf("with a newer node that was removed: %v", err)
	}
}

// Nodes of 0.3.0 report errors of several lines.
func TestPartitionHasOneRow(t *testing.T) {
	table := partitionTable([]overview.Leader{{Partition: 1, Gives: &overview.SlotMigration{Waits: "connection lost\ntimed out"}}})
	if strings.Count(table, "\n") != 2 || !strings.Contains(table, "connection lost timed out") {
		t.Error(table)
	}
}
