// Package waittest helps tests that wait in real time, for processes, disks and elections.
//
// Imported by tests only. It imports only internal/testing/suite.
package waittest
