// Package errcode recognizes error replies, and has the table of how a client reacts to each code.
// docs/reference/errors.md is generated from the table, and the Node and Python packages are tested
// against that page.
//
// The package does no I/O. Imported by resp, the router of topics, the command line, the API, the
// console, the import and the Go library.
package errcode

//go:generate go test . -run TestPageIsNotStale -update
