// Package blocking keeps a FIFO queue of blocked commands for each key.
//
// A waiter is a command that found nothing to return and blocks: XREAD, XREADGROUP or XQ.JOB with BLOCK, or a command that pops elements, such
// as BLPOP. The registry keeps the order of the waiters, and the times at which waiters with CLAIM should poll the pending entries
// again. It has no access to a clock, connections or the keyspace. It is not safe for concurrent use; its partition holds a lock.
//
// Invariants:
//
//  1. A waiter is in the queue of each of its keys. Its position is determined by the number that it receives when it is added. It
//     returns to the same position after a reservation.
//  2. A reserved waiter keeps its number but is in no queue. It cannot be reserved again until it is released or removed.
//  3. A key without waiters uses no memory.
//  4. Waiters with CLAIM that wait for the same pending entries form a class. Only one member of a class polls at a time. The poll
//     schedule contains exactly the classes that have a poll time, a queued member, and no member that is currently polling. A class
//     without members uses no memory.
//
// Imported by replication and commands; imports only trees and streams.
package blocking
