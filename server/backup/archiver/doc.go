// Package archiver continuously archives the log of a cluster or a standalone node to a sequence of numbered files, called a chain
// (packages backup/chain and backup/archive).
//
// One node writes for all partitions. Every second it samples their applied positions, using a consistent cut in a cluster with
// several partitions (sample.go). Every few seconds it writes the log entries up to its samples as the next file (write.go), and
// fetches the entries of partitions that it has no replica of (source.go). The other nodes poll its progress, and take over in turn if
// it stalls (turn.go). A node that stops waits until its writes are archived (finish.go).
//
// Invariants:
//
//  1. Only committed and synced entries are written. They are the same on all nodes, so two writers do no harm: the second finds that
//     the file exists, and continues after it.
//  2. A node appends after a file only once it has verified that the file matches its own log (verify.go). If a standby was promoted,
//     this cluster is marked as replaced. If a copy of this cluster wrote the file, this cluster begins a new chain.
//  3. Entries that no node has any more leave a gap, which the file records. Unreachable nodes get a minute to return first.
//     A backup follows, as it does when files go missing (audit.go).
//  4. The lease to accept writes (backup-log-within) is granted only by a file that a node has written itself, and starts before the
//     file's last sample was taken. A cluster that has had a lease begins no new chain, unless an operator requests that, or changes
//     backup-to while the lease is valid.
//
// Imported by server/assembly and server/backup/online. Its goroutines are started by Run, which waits for them.
package archiver
