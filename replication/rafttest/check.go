package rafttest

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication"
)

// CheckMembers returns an error if the configuration that a replica uses differs from the newest one
// in its stores for an election timeout. The stores must not be wrapped.
func CheckMembers(p *replication.Partition, s replication.Stores) (err error) {
	const polls = 10
	for range polls {
		err = compareMembers(p, s)
		if err == nil {
			break
		}
		time.Sleep(p.ElectionTimeout / polls)
	}
	return err
}

func compareMembers(p *replication.Partition, s replication.Stores) error {
	members, err := p.Members()
	if err != nil {
		return err
	}
	stored, err := storedServers(s)
	if err != nil {
		return err
	}
	equal := slices.EqualFunc(members, stored, func(m replication.Member, s raft.Server) bool {
		return replication.ServerID(m.Node) == s.ID && m.Voter == (s.Suffrage == raft.Voter)
	})
	if !equal {
		return fmt.Errorf("node %x uses the configuration %v in partition %s, but has stored %v", p.Origin.Node, members, p.ID, stored)
	}
	return nil
}

func storedServers(s replication.Stores) ([]raft.Server, error) {
	list, err := s.Snapshots.List()
	if err != nil {
		return nil, err
	}
	snapshot := append(list, new(raft.SnapshotMeta))[0]
	index, err := s.Log.LastIndex()
	for ; err == nil && index > snapshot.Index; index-- {
		var e raft.Log
		err = s.Log.GetLog(index, &e)
		if e.Type == raft.LogConfiguration {
			return raft.DecodeConfiguration(e.Data).Servers, nil
		}
	}
	return snapshot.Configuration.Servers, err
}
