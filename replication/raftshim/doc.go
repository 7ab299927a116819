// Package raftshim is the transport and the stores that a replica gives to hashicorp/raft. It answers,
// rewrites or delays messages where the library alone would lose acknowledged writes, serve stale reads or stop
// making progress. Each rule has its own file; DESIGN.md lists them with their tests.
//
// A replica uses a Shim in this order:
//
//  1. New, and MetLeader if the replica bootstraps a new group.
//  2. raft.NewRaft, with the Shim as its transport and the Shim's three stores. If that fails, Close.
//  3. Attach. From then on Replica.Opened may return true.
//  4. Run and RunFailover, on goroutines that the caller owns, and CampaignIfSoleVoter.
//  5. Shutdown, once.
//
// The replica owns its Links and QuorumCheck, because it also uses them while it has no Raft.
//
// Invariants:
//
//  1. No term is used twice, whichever data directory a node starts on (oldterms.go), and the stored
//     term never decreases (heartbeat.go).
//  2. No leader overwrites an entry that this replica knows to be committed (committed.go), and no
//     candidate that lacks such an entry gets its vote (lacking.go).
//  3. An entry counts as committed only if the leader has the same entry (commit.go).
//  4. Only voters' responses to messages sent after a quorum check began count toward it (quorum.go).
//  5. For one election timeout after startup, a replica votes only in a leadership transfer, so that
//     a leader's lease holds (ballot.go).
//  6. A sidelined replica neither holds back an election nor wins one (sideline.go).
//  7. Raft sees no response to an entry that it has not stored (early.go).
//  8. A replica votes and leads only with the log and the configuration that it has stored (reload.go).
//  9. A leadership transfer starts an election only in its own term (transfer.go).
//  10. A replica renews no lease while it decides on a vote, or waits to store a later term (heartbeat.go).
//
// The package never decodes a log entry. Imported by replication, and by server for ErrOtherHistory.
package raftshim
