// Package certs loads a node's TLS certificates: those presented to clients, which it reloads when the files change, and those for
// connections between nodes.
//
// Invariants:
//
//  1. Invalid files change nothing: the node keeps its current certificates. They are fatal only at startup.
//  2. An error names the setting that caused it.
//
// Imported by server/assembly and server/cluster/membership.
package certs
