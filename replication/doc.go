// Package replication appends commands to the log of their partition and applies them to the state machine. Each
// partition is a separate Raft group, and all partitions of a node share the node's log. A standalone node
// runs without Raft: there, Solo does what this page attributes to Raft (solo.go).
//
// # Request path
//
//  1. A session submits a request on any node.
//  2. That node's proposer collects the queued requests of all connections into a batch. The proposers of a cluster node do so
//     together, in rounds (rounds.go). The node keeps its batches in an outbox, and numbers them consecutively.
//  3. The leader's proposer combines its own batches and those forwarded by other nodes into one log entry.
//  4. Raft stores, syncs and commits the entry. Every node then applies it, which runs the requests in order.
//  5. On the node that accepted the requests, the apply goroutine fills the replies and serves the waiters.
//
// An origin is a proposer session: one process of a node. It keeps each batch until it has applied that batch. It resends
// the outstanding batches to each new leader, and after a timeout. Each batch number is applied only once, so
// an election only adds latency. When a request times out, its client gets CLUSTERDOWN if the request was never sent or
// is read-only, and UNCERTAIN otherwise (timeouts.go). The batch stays in the outbox, because batch numbers must have no gaps.
//
// A read that follows a write is piggybacked on the same batch. It is not logged: its origin runs it at its
// position in the batch. A read with no preceding write needs no batch:
//
//   - A sole voter answers it at the head of the queue, because no replica has a newer state (proposer_head.go).
//   - With several voters, reads use ReadIndex: the leader returns its commit index and confirms its
//     leadership, and this replica answers once it has applied that index (readindex.go).
//   - A read that tolerates stale data does not contact the leader (readindex_local.go).
//   - A write that appears to be a no-op also uses ReadIndex. It is logged if it turns out to
//     change something (toRead).
//
// The messages between replicas are defined in group_messages.go. Any of them may be lost or duplicated.
//
// # Components
//
// A Partition consists of components, each with its own data, lock and methods. File names start with the
// component's name, and a component's lock is acquired only in its own files; the state's lock is the exception. The components
// below do not know the Partition: partition_wiring.go injects their dependencies.
//
//	state        the state machine, and the partition's own replicated metadata
//	queue        submitted requests that are not in a batch yet
//	proposer     builds batches and log entries; answers requests that need neither, and holds those that must wait
//	outbox       this node's in-flight batches
//	reader       runs reads on the state
//	readIndexer  reads that wait until this replica has caught up
//	waits        requests that are blocked on keys: their order, next poll and turn
//	group        the other members, and the links to them
//	term         the known leader, and a leader's bookkeeping
//	transfer     suspends proposals during a leadership transfer
//	leaderCheck  the quorum check or lease that allows a leader to serve reads
//	shim         sits between Raft and the other replicas (package raftshim)
//	logSpace     tracks whether the replicas' logs have free space
//	comparison   compares the replicas, and repairs one that has diverged
//	maintenance  time-driven work, such as key expiry
//
// Partition provides the public API. Work that spans several components is done by applier, leadership (the start and end
// of a term), timeouts, standalone, Sessions and Follower, which refer back to the Partition. Open and Stop are in raft.go.
//
// Lock order: the state's lock is acquired before those of waits, outbox, term and maintenance. A goroutine holds at most one
// of these four. readIndexer.run and waits.polling are acquired before the state's lock. A
// goroutine that holds readIndexer.mu never waits for the state's lock.
//
// Invariants:
//
//  1. A reply is filled only after the entry that carries its request, and all
//     entries before it, were committed and applied on this node. With fsync always, that means
//     synced by a majority.
//  2. A request's reply is filled exactly once, and this package does not touch the request afterwards. The code that removes a batch
//     from the outbox, or the requests from a batch, must answer them. Both removals happen under the outbox's lock.
//  3. An origin numbers its batches consecutively, and apply skips a batch that does not have its origin's
//     next number. Each origin's last number is replicated state. This also covers woken
//     waiters, whose requests are batched like any other.
//  4. Apply depends only on the state and the entry. Its work for clients
//     (replies, waiters) never affects the state.
//  5. Nothing waits for a client: Submit never blocks, apply never blocks.
//  6. Replay is silent: only in-flight requests of the current process are answered, only
//     its waiters are served, and clients get no notifications for entries that were
//     applied before this replica was ready.
//  7. The state's time never decreases, except by a step that an operator has requested (clock_step.go).
//  8. Raft never receives an entry for which the log has no space: a follower responds with
//     an error, and a leader rejects the command or membership change (space.go). If a write fails anyway, Raft uses
//     only what is stored (raftshim/reload.go).
//  9. A node never skips what its version does not support: at an entry with a higher level or
//     an unknown command, the node exits and leaves the state unchanged (state.go).
//  10. No term is used twice, whichever data directory a node starts on (raftshim/oldterms.go), and no leader overwrites entries that this
//     replica knows to be committed (raftshim/committed.go, state_terms.go). An entry counts as committed only if the leader has the same entry
//     (raftshim/commit.go). A replica whose state has diverged is detected and
//     restored from a snapshot (compare.go), as is a replica that cannot read a file that its log needs (partition_unreadable.go).
//     If no replica can, they skip the unacknowledged requests together (skip.go).
//
// # Startup
//
// Each log entry records the commit index that was known when the entry was stored (raftshim/committed.go). At startup, a
// replica restores its newest snapshot and applies the log up to that index. Only then does Raft open the stores and
// continue from there (replay.go). Later entries are applied once a leader reports them as committed.
//
// # No-op commands
//
// A command that would change nothing needs no log entry: for example, an XACK of an entry that is not pending, or an XREADGROUP of a
// group that has read everything. A sole voter detects this from its own state when nothing is in flight (proposer_head.go). In a
// cluster, such a request goes through ReadIndex like a read, and is logged if it then turns out to have an effect.
//
// An XREADGROUP that returns nothing still updates its consumer's last-seen time. Each node collects these times and logs
// them together every ten seconds.
//
// # Blocking commands
//
// An XREAD, XREADGROUP or BLPOP that finds nothing becomes a waiter on the node that its client is connected to. The waiter is
// registered under the partition's lock, so no entry can be applied between reading the state and joining the wait queue.
//
//   - When an XADD for a key is proposed, the first waiter of each group is reserved: its XREADGROUP goes into the same log
//     entry, directly after the XADD. Waking a client and delivering to it thus cost one commit. An LPUSH of three elements
//     reserves three BLPOP waiters.
//   - A script may or may not add data. It reserves one waiter for each of its keys. Until the outcome is known, later
//     waiters cannot be reserved, so a waiter that gets nothing keeps its position.
//   - Elements that were not predicted reserve one waiter each for the next log entry.
//   - Until the waiters that a request may feed are served, the proposer holds back the later writes that could take their data
//     (holds.go, unsettled.go). No other package orders requests for the sake of waiters.
//   - While a waiter is reserved, its timeout, CLIENT UNBLOCK and a disconnect are deferred until the outcome is known. A waiter
//     that gets nothing returns to its original position, with its original deadline.
//   - XREAD waiters are served from the state after each log entry, or before a request that may remove their data.
//   - When a waiter's key or group is deleted, the waiter polls again and gets the same error as in Redis.
//   - A waiter with CLAIM also waits until a pending entry has been idle for long enough. A single timer on the
//     partition's clock triggers these polls. Waiters with the same condition form a class, and only the first waiter
//     of a class polls: an entry that becomes idle wakes one waiter, not a thousand. A poll is a read. The log entry
//     that follows decides which waiter gets the pending entry.
//   - XNACK wakes the first waiter that accepts released entries.
//   - The request of a woken waiter is batched in its node's outbox like any other. Each batch is applied once, so
//     a waiter is served at most once, however often the batch is sent.
//
// # Runs
//
// Adjacent writes of a connection can arrive as one request (run.go). Its commands are logged and applied like single requests. The
// proposer splits a run into those if they could be treated differently.
//
// # Sequences
//
// A connection's pipeline can arrive as one request, which is logged as a transaction (sequence.go). A blocking command in it never
// waits: the sequence ends before it on every replica, and the client's session submits it again by itself. Waiters
// that the sequence wakes are served between its commands (sequence_waiters.go). It ends early if its replies are large
// (sequence_replies.go).
//
// # Reads
//
// With the setting reads at "lease", a leader that has confirmed its leadership skips further confirmation for half
// an election timeout. The lease uses a clock that keeps running while the machine is suspended. A leader
// that has attempted a leadership transfer has no lease for the rest of its term.
//
// A read with a long reply runs on a view, in its own goroutine, concurrently with writes (reader.go). It streams the reply in
// parts, each after the client has consumed most of the previous part. An XRANGE over a whole stream therefore uses little memory, blocks
// no other client, and returns the state as of the time of the request.
//
// # Time
//
// Each entry carries a timestamp from the leader's partition clock (clock.go), which is the only time that its commands see. A replica that may
// lag must not decide that a key has expired. A read that finds a key past its deadline is therefore logged, and the key expires at
// that position in the log.
//
// A replica that becomes leader before it has followed one takes its time from a majority of the cluster's clocks (Options.Skew).
//
// During an outage, a client may miss a deadline through no fault of its own. The state machine therefore receives the time since which
// the partition's leader has been reachable: the first entry of its term, or the end of its last process stall. A leader logs an
// empty entry after a stall.
//
// # Messages to clients
//
// Each node's apply goroutine notifies that node's own clients: it produces replies, keyspace notifications and invalidations, and
// wakes blocked commands. None of these are sent between nodes. Delivery is at-most-once: a crash between applying and
// sending loses the messages.
//
// # Standalone nodes
//
// A standalone node uses the same requests, entries and apply code as a cluster member, without Raft and its goroutines (solo.go). An entry
// is committed once it is synced, because there is no other voter. The log, term, vote and snapshots are what Raft would have
// written, so the node can later start as a cluster member and open them with Raft.
//
// At the end of each round, an event loop itself appends the requests that it has read, syncs the log, applies
// them and sends the replies, without waking another goroutine. Solo.Run does this work instead when
//
//   - the loop has read so much that it submits requests before the end of its round (resp/gather_linux.go);
//   - another goroutine holds the lock of a partition's state, or is working for the partition;
//   - syncs take longer than 1 ms on average.
//
// When a single sync is slow, another goroutine takes over the event loop (internal/handoff).
//
// A slow partition, such as one that runs a long script, does not delay the others. Its goroutine keeps working for it, but hands the
// commit lock to Run, which skips this partition until the work is done (solo.go). It does so at once if the partition's recent
// entries were slow, and otherwise after 10 to 20 ms.
//
// # Slot migration and forwarding
//
// A request that was routed with a different version of the partition's slots does not run, and is returned (request_returned.go). An entry
// that imports slots waits until this node has applied the entry that exports them (apply_await.go). Nodes without a replica forward their
// requests to a node that has one (sessions.go).
//
// # Following another cluster
//
// A partition of a standby follows another cluster: its node stores and applies that cluster's entries (follow.go). A promotion makes
// the partition writable (takeover.go). The demoted cluster ends its history with a seal, a log entry that freezes its state
// (seal.go).
//
// # Notifications
//
// A request may cause messages, such as keyspace notifications. The state machine stores them in Request.Caused, which is nil
// if no client is interested. After applying the entry and releasing the state's lock, each node passes
// them to Options.Emit, one at a time, in log order.
//
//   - Emit receives the messages, with the request's Replier, before the reply is filled. A
//     client that has its reply therefore knows that the messages are being sent. A message to the client that caused it
//     directly follows that client's reply.
//   - The messages of a transaction's commands accompany the reply of the whole transaction. Messages have no
//     Replier if the request then blocks, or if its client is on another node.
//   - Replies to requests that caused no messages are filled immediately.
//   - Reads may cause messages too (key misses). These are ordered only relative to the other messages of the same
//     connection.
//
// A new kind of message needs a kind in commands/call_effects.go, which commands collect if its bit is set in
// commands.Interest, and a case in server/partitions/emit.go. This package needs no change.
//
// The package depends on the StateMachine interface, not on the commands. Apart from this package, only mesh, raftshim, raftstore and tests
// use hashicorp/raft. Imported by resp (requests) and server.
package replication
