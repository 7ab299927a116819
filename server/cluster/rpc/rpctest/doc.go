// Package rpctest connects the rpc.Peers of several nodes in memory, and checks the wire forms of methods against golden files.
//
// Imported by tests only.
package rpctest
