// Package saga implements the saga pattern: a job of several steps, such as booking a hotel, a flight and a payment, in which either
// all steps are done, or the completed steps are undone. See messaging/README.md for an example.
//
// A saga is an aggregate of package eventstore. The end of each step is an event, whose data is the state. The event's message in the
// topic triggers the next step on whichever worker receives it, so nothing has to scan for sagas that a crashed worker has abandoned.
// The topic must be a plain stream, not a sharded one. To spread sagas over a cluster, use a partitioned store.
//
// Invariants:
//
//  1. A saga advances by one event at a time. A stale worker stores nothing, because the saga's version has changed.
//  2. A step starts only after the previous step's result is stored. After a crash, one step may therefore run again, with the same
//     key.
//  3. If a step fails permanently, Undo is called for each step whose Do was called, in reverse order. Undo is retried until it
//     succeeds.
//  4. An unfinished saga always has an unacknowledged message in the topic, or a dead letter.
//
// It imports messaging and messaging/eventstore.
package saga
