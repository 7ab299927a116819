// Package inline splits a line into words as Redis does. It parses inline commands and
// the first line of a script.
//
// Imported by resp, commands and replication. It imports no other Millrace package.
package inline
