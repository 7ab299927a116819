// Package fitness decides which nodes may lead, from their reports about disks and links. It is pure:
// package cluster exchanges the reports, and passes them to Assess with the time.
//
// Each node makes its own Assessment, because any node, including the leader of the meta group, may
// be the faulty one. Assessments can differ for a moment. They affect availability, but never safety.
//
// There are three verdicts:
//
//   - A sidelined node cannot commit, while others can without it. It stops acting as a leader, so
//     that the others replace it like a dead node.
//   - A leader that has Successors works, but others would serve more nodes, or serve them faster.
//     It transfers its leadership.
//   - Only Sound nodes receive leadership for balance. A disk or a link that has recovered stays on
//     probation for a while. In an election, its node yields to the Sound ones (PreferredTo).
//
// Invariants:
//
//  1. No node is sidelined unless a quorum remains without it, and Best is empty only if no candidate
//     has a working disk.
//  2. Slow is relative to the other nodes, and allows for the delays of an overloaded process. If all
//     nodes are alike, no leader has successors. A lack of CPU time on several nodes starts no probation.
//  3. A node that sends no report, but is reachable, counts as healthy.
//  4. The links to a dead node count against no other node.
//
// Imported by server/cluster and the packages that report its status.
package fitness
