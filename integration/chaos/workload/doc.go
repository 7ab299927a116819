// Package workload provides the clients that test a cluster, whether it runs as processes (integration/chaos) or in a synctest bubble
// (integration/sim). Producers add entries to streams. Consumer group workers read, claim and acknowledge the entries, and sometimes
// crash. Readers read the streams, and other clients set, get and increment strings.
//
// Each of these operations is recorded in a history.Log, and the workload follows the rules of package history: each payload is sent once, a
// connection is closed after an operation with an unknown outcome, and streams are append-only.
//
// Pipeliners send deep pipelines that mix transactions, aborted transactions, blocking commands,
// plain commands and commands without keys, in one partition or several. A second connection feeds
// some of the blocked commands, and observes what has run. [Workload.CheckPipelines] verifies that:
//
//  1. A command runs at most once: once if it succeeded, and never if it was rejected.
//  2. The commands on a key run in order, and a transaction runs completely or not at all.
//  3. No command runs before an earlier EXEC or blocked command is answered, in any partition.
//  4. SELECT in a transaction takes effect only if the transaction commits.
//
// [Queue], [Topic] and [Moves] have their own clients and checks.
//
// The seed determines what each client sends, given the same replies.
//
// The caller provides connections to the nodes, as a [Conn] that never retries. The package reads no configuration, does not manage
// nodes, and waits only on timers, so it works in a testing/synctest bubble. Imported by tests only.
package workload
