// Package hashslot computes hash slots, and describes the ranges of slots that partitions own.
//
// It has no state and does no I/O. All partition-aware packages import it; it imports no other package of the module.
package hashslot
