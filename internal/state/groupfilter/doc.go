// Package groupfilter compares the filter that a worker names with that of its group, as XQ.INFO
// reports it.
//
// Imported by the Go library for workers, and by millrace consume.
package groupfilter
