// Package bridge runs routes between messaging systems. A route is a messaging.Consumer that publishes. Its group in the source
// is its checkpoint, so the bridge keeps nothing itself.
//
// Invariants:
//
//  1. A message is acknowledged in the source only after the target has it, or no longer wants it, or once it is a dead letter.
//  2. It keeps its ID. A target that deduplicates has it once, and never takes it for another message with that ID (routes/identity.go).
//  3. While a target does not take messages, a route holds as many as fit into its Consumer, and the source keeps the others.
//     None becomes a dead letter for it.
//  4. /readyz says ready only if each system answers, each route is subscribed, and no publish, acknowledgement or dead letter
//     waits for a retry.
//
// routes reads the file, expression evaluates what is in it, and systems connects. Used by cmd/millrace-bridge.
package bridge
