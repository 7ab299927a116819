// Package nodetest runs whole nodes inside a test, on simulated disks. It is for the external tests of
// packages that a node consists of, such as the console and topics. It uses only what package assembly
// exports, and observes a node as a client does.
//
// Imported by tests only. The tests in package assembly cannot import it; what both need is in servertest.
package nodetest
