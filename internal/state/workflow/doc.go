// Package workflow stores the jobs of a stream that wait for other jobs, the outcomes of those, and the workflows
// that they form. It reads neither entries nor groups: its callers report what happens to a dependency.
//
// A Job has one edge to each Dependency. Jobs share a Dependency, which is identified by a name and a consumer
// group, and exists while any job waits for it. A change of a Dependency only queues it. Propagate then visits
// its edges in steps, so that no command's cost depends on the number of dependents.
//
// A step is a job whose name denotes a workflow (package stepname). It has a Dependency from Track on, with or without
// edges, until its workflow is forgotten (step.go). A Flow counts the states of its steps, so that the state of a
// workflow costs one lookup (flow.go). Cancelling or forgetting a workflow marks it, and the work follows in parts (cancel.go).
//
// Invariants:
//
//  1. Each edge has its Job and its Dependency, and each Dependency has an edge or is a step. Only one with an edge has a result.
//  2. A job waits only for jobs that were added before it, so the graph has no cycle.
//  3. An edge has seen the current state of its Dependency, unless that is queued with a position at or before the edge.
//  4. The counters of a Job, the blockers, the ready jobs and the statistics of the groups follow from the edges.
//  5. Done and Cancelled are final.
//  6. Stored values are immutable, so Clone runs in constant time.
//  7. A name has at most one step. Each step has its Flow, whose counters and indexes follow from its steps.
//  8. A held job belongs to a workflow that is being swept, or will be.
//
// Check verifies 1 to 4, 7 and 8.
//
// A snapshot is a sequence of blocks, each of which begins with its kind. Numbers are varints, s marks signed
// ones, and texts are length-prefixed. An ID is two numbers.
//
//	1 header      the next order; 1 and the first and last ID of the pending review, or 0
//	2 dependency  name, group, ID, state, flags (1 dropped, 2 deleted, 4 queued), result; if queued, its position
//	3 job         name, group, order, flags (1 always, 2 forced, 4 held), number of dependencies, and for each its name
//	              and the outcome that the edge has seen; number of fields, and each as a text
//	4 group       name, the stream's last ID when the group was deleted
//	5 cancelled   name, the time of the cancellation s, the end of the record s
//	6 workflow    ID, group, flags (1 cancelled, 2 forgetting, 4 sweeping, 8 swept, 16 has held jobs), the name at
//	              which the sweep continues, the times of its creation s, end s and cancellation s
//	7 step        name, group, flags (1 always, 2 spared, 4 died), the ID of its dead letter, the times at which it
//	              was added s, released s and finished s, number of dependencies, and their names
//
// A time that does not apply is 0. Kinds 6 and 7, held jobs and the state Stopping need feature.WholeWorkflows.
//
// The package does no I/O, and uses neither a clock nor random numbers. Packages keyspace, commands, streamstats and
// export import it.
package workflow
