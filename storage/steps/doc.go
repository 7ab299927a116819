// Package steps writes a large file so that it does not hold up the syncs of the log beside it: in small steps, each synced,
// with pauses between them.
//
// Imported by storage/snapshot and storage/packs; imports storage/vfs. It starts no goroutine.
package steps
