// Package bridge runs routes between messaging systems. A route republishes what it receives as a member of a group. Its
// consumer group in the source is its checkpoint, so the bridge itself is stateless.
//
// Invariants:
//
//  1. A message is acknowledged in the source only after the target has accepted it, the route has filtered it out, or it has become a
//     dead letter.
//  2. A message keeps its ID. A target that deduplicates stores it once, and never mistakes it for another message with the same ID
//     (routes/identity.go).
//  3. While a target accepts no messages, a route holds at most maxHeld, and the rest stay in the source. No
//     message becomes a dead letter because of the outage.
//  4. /readyz reports ready only if every system responds, every route is subscribed, and no publish, acknowledgement or dead letter
//     is waiting for a retry.
//  5. A route publishes to each target topic in the order in which it has received the messages, one batch at a time.
//
// Package routes parses the configuration file, expression evaluates its expressions, and systems opens the connections. Used by
// cmd/millrace-bridge.
package bridge
