// Package broadcast runs a destructive command without keys, such as FLUSHALL, SWAPDB or FUNCTION LOAD, in
// all partitions or in none. It is a two-phase commit, which the client's node coordinates (commit.go):
//
//  1. Prepare: partition 0 assigns a number and stores the command. Then all partitions store it.
//  2. Decide: partition 0 commits or aborts that number. The first decision wins.
//  3. All partitions apply that decision.
//
// If the coordinator fails, the leader of any prepared partition proposes to abort, and distributes
// whatever partition 0 has decided (recovery.go). The steps are in commands/broadcast.go.
//
// Invariants:
//
//  1. A command commits only if every slot is in a partition that has prepared it.
//  2. A partition prepares one command at a time, and exports no slots meanwhile. So no later command
//     commits while one is prepared anywhere, and partition 0 needs to keep only the last committed number.
//  3. A partition that has prepared a flush or a swap rejects writes. So the decision undoes no write
//     that began after it, however late it arrives.
//
// To spare clients that rejection, all nodes hold back their requests from before step 1 until after
// step 3 (pause.go). Correctness does not depend on this.
//
// Imported by server/partitions, which calls Coordinator.Run. The package starts no other goroutine, apart from timers.
package broadcast
