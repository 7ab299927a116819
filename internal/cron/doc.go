// Package cron parses cron rules, and finds their occurrences in a time zone.
//
// A rule has five fields (minute, hour, day of month, month, day of week), or is a descriptor such
// as @daily. If both day fields are restricted, a day matches if either does. When a zone's offset
// changes:
//
//  1. A rule with a wildcard hour (the field starts with *, or has all 24 hours) follows real time:
//     it occurs whenever the wall clock matches.
//  2. For other rules, the times that the wall clock skips occur once, at the end of the gap. A time
//     that the wall clock repeats occurs only the first time.
//
// Zones come from the operating system, or else from data embedded in the binary. Results can
// therefore differ between nodes and releases: code that applies the log must never call this package.
package cron
