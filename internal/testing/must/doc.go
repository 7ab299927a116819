// Package must ends a test at an error that it cannot continue from.
//
// Imported by tests only.
package must
