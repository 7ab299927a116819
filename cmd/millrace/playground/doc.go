// Package playground runs a temporary cluster on the loopback interface, and restarts its nodes.
//
// Imported by cmd/millrace.
package playground
