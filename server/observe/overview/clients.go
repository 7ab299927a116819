package overview

import (
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// Clients lists the clients of one node. The reply of MILLRACE CLIENTS has one for each node, starting with the queried node.
type Clients struct {
	Node  string       `json:"node"`
	Addr  string       `json:"addr"`
	Known bool         `json:"known"` // false if the node does not respond
	List  display.Text `json:"list"`  // in the format of CLIENT LIST
	// Seen lists when each user was last active on this node, whether or not it is still connected. A user that is not listed has not
	// been active after Since.
	Since time.Time        `json:"since,omitzero"`
	Seen  []stats.Sighting `json:"seen,omitempty"`
}
