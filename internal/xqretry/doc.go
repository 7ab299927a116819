// Package xqretry retries the dead and parked steps of a workflow. The server has no command for
// that, because a redrive also needs the permission for the dead-letter queue.
//
// Invariants:
//
//  1. All steps are listed before the first is retried, so one that fails again is not retried twice.
//  2. Steps are retried oldest first, so those with the same ORDERBY value keep their order.
//
// Imported by server/xq and by the Go library for workers. The Node and Python packages send the
// same commands, but page by page, in the order of the names.
package xqretry
