// Package records reads the input of millrace produce: JSON, CSV, TSV or plain lines.
//
// Invariants:
//
//  1. Input is never dropped or altered silently. What is ambiguous is an error that names a flag.
//  2. A record is passed on before any later input is awaited, unless it has an unclosed quote.
//  3. Memory is bounded by maxRecord, maxFields and maxLookahead.
//
// Imported by cmd/millrace, cmd/millrace/produce and the console.
package records
