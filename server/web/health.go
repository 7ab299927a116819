package web

import (
	"net/http"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/api"
)

// serveHealthz serves /healthz. Supervisors restart a node that fails this check, and a restart helps only if the node hangs.
func serveHealthz(w http.ResponseWriter, node overview.Writes) {
	if node.State == overview.WritesHang {
		writeText(w, http.StatusServiceUnavailable, node.String())
		return
	}
	writeText(w, http.StatusOK, "ok")
}

// serveReadyz serves /readyz, for load balancers. A node is ready as long as no other node would serve clients better: when memory is
// full, clients must still reach it to acknowledge and trim. With the query parameter "writes", it is ready only while it accepts all
// writes.
//
// The first line is the status. The overview's findings follow, for clients that may see them.
func serveReadyz(w http.ResponseWriter, r *http.Request, node host) {
	writes, status, answer := node.Writes(), http.StatusOK, "ready"
	if !writes.Serves() || r.URL.Query().Has("writes") && writes.Refused() {
		status = http.StatusServiceUnavailable
	}
	if writes.Refused() {
		answer = writes.String()
	}
	writeText(w, status, answer)
	if writes.State == overview.WritesHang {
		return
	}
	_ = http.NewResponseController(w).Flush() // send the status without waiting for the findings; fails if the client has disconnected
	lines := api.Warnings(node, r)
	if lines == nil && !writes.Refused() {
		lines = ownDiskFault(node)
	}
	for _, line := range lines {
		_, _ = w.Write([]byte(line + "\n"))
	}
}

// ownDiskFault returns the warning about this node's disk, if any, in a form that any client may see.
func ownDiskFault(node host) []string {
	f := node.Stats(stats.OfServer)
	for _, d := range node.Faults().Disks {
		if d.Node == f.Server.Node {
			return []string{"This node has a " + string(d.Condition) + " disk."}
		}
	}
	return nil
}
