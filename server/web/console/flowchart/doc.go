// Package flowchart lays out the steps of a workflow as a graph and as a timeline. It returns
// positions, and the console's template draws them, so users' text never passes through markup here.
//
// Invariants:
//
//  1. Each step is in exactly one box.
//  2. The size of a graph or a timeline is bounded, whatever the number of steps.
//  3. An edge leads downwards, and passes through no box.
//
// Imported by the console.
package flowchart
