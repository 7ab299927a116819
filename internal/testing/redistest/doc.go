// Package redistest starts a real Redis server for comparison tests.
//
// Imported by tests only.
package redistest
