// Package tail prints and follows the entries of a stream, in order of ID and each at most once.
//
// Imported by cmd/millrace.
package tail
