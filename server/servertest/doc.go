// Package servertest has the settings, clients and data that tests of whole nodes share.
//
// Imported by tests only. It does not import server/assembly, so that the tests in that package can use it.
// Package nodetest starts nodes for all others.
package servertest
