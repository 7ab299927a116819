// Package cluster tests clusters of three processes without random faults: any node serves, and nodes
// restart. Package chaos has the faults. The tests run in parallel, because they mostly wait for
// elections.
package cluster
