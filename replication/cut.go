package replication

// A cut is a marker in a partition's log: an internal no-op request. At a cut without a name, the replicas compare their states
// (compare.go). Cuts with the same name in several partitions form a consistent cut across them (checkpoint_cuts.go).
const requestCut = "cut" // version 0.1.0 ignores a cut request that has no name

// isCut reports whether a request is a log marker for a consistent cut or for a comparison of the replicas.
func isCut(r *Request) bool {
	return r.Kind == Internal && len(r.Args) > 0 && len(r.Args) <= 2 && string(r.Args[0]) == requestCut
}
