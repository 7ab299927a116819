package overview

import (
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// Clients lists the clients of one node. The reply of MILLRACE CLIENTS has one for each node, starting with the queried node.
type Clients struct {
	Node  string       `json:"node"`
	Addr  string       `json:"addr"`
	Known bool         `json:"known"` // false if the node does not respond or runs an older version
	List  display.Text `json:"list"`  // in the format of CLIENT LIST
	// Seen lists when each user was last active on this node, whether or not it is still connected. A user that is not listed has not
	// been active after Since.
	Since time.Time  `json:"since,omitzero"`
	Seen  []Sighting `json:"seen,omitempty"`
}

// Sighting records when a user last sent a command, and the address and name of the client.
type Sighting struct {
	User display.Text `json:"user"`
	At   time.Time    `json:"at"`
	Addr display.Text `json:"addr"`
	Name display.Text `json:"name"`
}
