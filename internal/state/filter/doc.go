// Package filter matches stream entries against the patterns of FILTER.
//
// A filter is a list of terms, each a field name and a pattern. Terms for the same field are alternatives, and all fields must match.
// An entry that lacks a field does not match. If an entry repeats a field, the first value counts.
//
// A pattern consists of words that are separated by dots. The word * matches any one word, and a final > matches one or more. A
// backslash makes the next byte literal. Matching never backtracks, so it takes linear time.
//
// A Filter is immutable. The package does no I/O, and any package may import it.
package filter
