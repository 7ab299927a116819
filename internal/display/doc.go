// Package display formats names, numbers, sizes and durations for people, so that the command line,
// the console and the overview show a value in the same way.
//
// Names are arbitrary bytes chosen by clients. Text escapes them for display, and its JSON encoding
// preserves them exactly.
//
// The package does no I/O and reads no clock. Any package may import it.
package display
