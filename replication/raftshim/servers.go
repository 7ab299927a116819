package raftshim

import (
	"slices"
	"strconv"

	"github.com/hashicorp/raft"
)

// ServerID returns a node's name in Raft's configuration.
func ServerID(node uint64) raft.ServerID {
	return raft.ServerID(strconv.FormatUint(node, 16))
}

// NodeOf is the inverse of ServerID.
func NodeOf(id raft.ServerID) (uint64, bool) {
	node, err := strconv.ParseUint(string(id), 16, 64)
	return node, err == nil
}

// OnlyVoter reports whether node is the sole voter among the servers.
func OnlyVoter(servers []raft.Server, node uint64) bool {
	others := slices.ContainsFunc(servers, func(s raft.Server) bool {
		return s.Suffrage == raft.Voter && s.ID != ServerID(node)
	})
	return !others && hasVote(servers, node)
}

func hasVote(servers []raft.Server, node uint64) bool {
	return slices.ContainsFunc(servers, func(s raft.Server) bool {
		return s.Suffrage == raft.Voter && s.ID == ServerID(node)
	})
}
