// Package plan decides what a destructive operation will do: a seek, a trim, a change of settings, a
// redrive, a cancellation or a deletion. Each has one method of Planner, which returns the counts, the
// warnings and the commands. The command line and the console show that Plan, and then run it.
//
// Invariants:
//
//  1. Planning changes nothing, and works with the permissions for ordinary stream commands, also on Redis.
//  2. A count is exact for the state at the time of planning, or is marked as an upper bound.
//  3. A group is never placed after the last entry, where it would skip future entries.
//  4. A seek, a trim or a selection that is planned again within its Bound spares the entries that
//     were added since. Settings, the deletion of a stream or group, and the cancellation of a
//     workflow apply to those too.
//
// The API cannot ask, so it uses only CheckTime and CheckBackoff, which need no command.
//
// Imported by the command line, the console and the API.
package plan
