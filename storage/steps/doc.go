// Package steps writes and frees large files in small steps, so that they do not delay the log's syncs.
// The node's pacer sets the pauses between the steps.
//
// Imported by storage/log, storage/snapshot and storage/packs. Imports storage/vfs and internal/pacer. It starts no goroutines.
package steps
