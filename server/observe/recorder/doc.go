// Package recorder records a node's metrics once a minute, and the events that happen to it. It serves this history to clients and to
// other nodes.
//
// Invariants:
//
//  1. No command waits for the recorder: it reads views of the state, and its files are never synced. On a full disk, recording pauses
//     until there is free space, with one log message.
//  2. Gaps from a node's downtime are filled from the nodes that were up. They are queried for each request, and a node that does not
//     respond in time is omitted.
//  3. Names are arbitrary bytes chosen by clients. The JSON encoding preserves them exactly.
//
// Imported by server/assembly.
package recorder
