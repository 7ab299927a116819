// Package rafttest injects faults at the interfaces of hashicorp/raft: it fails the calls that a
// replica makes to its stores, and delays its messages. Only tests import it.
package rafttest
