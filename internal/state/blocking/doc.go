// Package blocking keeps the waiters for each key in line, first come first served.
//
// A waiter is a command that has found nothing to return and waits: XREAD or XREADGROUP with BLOCK, or
// a command that pops elements, such as BLPOP. The registry keeps the order of the waiters, and the
// times at which waiters with CLAIM should look at pending entries again. It knows no clock, no
// connection and no state. It is not safe for concurrent use: its partition holds a lock.
//
// Invariants:
//
//  1. A waiter stands in the line of each of its keys. Its number, which it gets when it is added,
//     decides its place. It returns to that place after it was reserved.
//  2. A reserved waiter keeps its number but stands in no line: it can't be reserved again until it
//     is released or removed.
//  3. A key without waiters takes no memory.
//  4. Waiters with CLAIM that wait for the same pending entries are a class. One member of a class
//     looks at a time. The queue of looks has exactly the classes with a time to look, a member in
//     line, and no member that is looking. A class without members takes no memory.
//
// Imported by replication and commands; imports only trees.
package blocking
