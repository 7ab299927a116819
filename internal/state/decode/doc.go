// Package decode reads the primitives of snapshots and other records: bytes, varints and length-prefixed byte strings. It does no I/O.
// Invalid input never causes a panic or an allocation; it only marks the Reader as failed.
//
// It is imported by the packages that restore a part of a snapshot or parse numbers, and by the outbox. Stream chunks have their own decoder, which
// rejects non-minimal varints.
package decode
