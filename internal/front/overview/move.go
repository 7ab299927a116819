package overview

import (
	"cmp"
	"slices"
	"time"
)

// MoveReport is what `millrace import` tells its node about the move from a running Redis, by MILLRACE MOVEREPORT. It never holds a
// password.
type MoveReport struct {
	ID      string `json:"id"`      // of this run of the import
	Name    Text   `json:"name"`    // of the Redis, for sentences
	From    Text   `json:"from"`    // its address, as --from takes it
	Version Text   `json:"version"` // "Redis 7.0.15"; "": not known
	To      Text   `json:"to"`      // where the import reaches the node
	Stage   Stage  `json:"stage"`
	AtOnce  bool   `json:"switches_by_itself"`

	KeysThere int64   `json:"keys_in_redis"` // -1: not known
	Keys      int64   `json:"keys_copied"`
	Size      int64   `json:"bytes"` // of all keys, as the Redis sends them; 0: it has not sent all yet
	Copied    int64   `json:"bytes_copied"`
	Copying   float64 `json:"copying_seconds"` // how long the copy has taken, or takes so far
	Waiting   int64   `json:"bytes_waiting"`   // of later changes, on the disk of the import
	Behind    float64 `json:"behind_seconds"`  // -1: not known, as the Redis does not answer
	InStep    bool    `json:"in_step"`

	Left     []LeftBehind `json:"left_behind,omitempty"`
	Clients  int          `json:"clients"`            // of the Redis; -1: not known
	Programs []OldProgram `json:"programs,omitempty"` // those with the most clients

	// The outcome.
	Moved    int     `json:"keys_moved"`
	Compared int     `json:"keys_compared"`
	Took     float64 `json:"switch_seconds"`
	Error    Text    `json:"error,omitempty"` // may quote values
	Fenced   bool    `json:"fenced"`          // the Redis refuses writes, or may do so
}

// Stage says how far a move is.
type Stage string

// The stages. The last three are ends.
const (
	Copying   Stage = "copying"
	Following Stage = "following"
	Switching Stage = "switching"
	Moved     Stage = "moved"
	Stopped   Stage = "stopped"
	Failed    Stage = "failed"
)

// Stages are all stages.
var Stages = []Stage{Copying, Following, Switching, Moved, Stopped, Failed}

// Order is what an operator wants of a move. The import gets it as the reply to its next report.
type Order string

// The orders. Forget is for the node.
const (
	Switch Order = "switch"
	Stop   Order = "stop"
	Forget Order = "forget"
)

// LeftBehind is some keys or users of one kind that can't come along.
type LeftBehind struct {
	Kind     Text   `json:"kind"` // "values of the module ReJSON"
	Count    int    `json:"count"`
	Examples []Text `json:"examples,omitempty"`
}

// OldProgram is the clients of the Redis that have the same name and user.
type OldProgram struct {
	Name    Text    `json:"name"`
	User    Text    `json:"user"` // "": a Redis before 6.0
	Clients int     `json:"clients"`
	Idle    float64 `json:"idle_seconds"` // since the last command of any of them
	Hosts   []Text  `json:"hosts"`        // the first ones
	InAll   int     `json:"hosts_in_all"`
}

// Move is what a node knows of a move: the last report, and what it has noted itself.
type Move struct {
	MoveReport
	Node   string    `json:"node"`
	Began  time.Time `json:"began"`
	Heard  time.Time `json:"heard"`  // when the last report came
	Silent bool      `json:"silent"` // the import has not ended, and reports no more: its figures are old
	Order  Order     `json:"order"`  // that waits for the import
	// Past has the highest value of Behind for each step since Began, -1 where it is not known.
	Past  []float64 `json:"past"`
	Every float64   `json:"every_seconds"`
}

// Ended reports whether the import has told of its end.
func (m *MoveReport) Ended() bool { return m.Stage == Moved || m.Stage == Stopped || m.Stage == Failed }

// Runs reports whether the import is there to take an order.
func (m *Move) Runs() bool { return !m.Ended() && !m.Silent }

// Takes reports whether an order makes sense now.
func (m *Move) Takes(o Order) bool {
	switch o {
	case Switch:
		return m.Runs() && m.Stage == Following && m.InStep && !m.AtOnce && m.Order != Stop
	case Stop:
		return m.Runs() && m.Stage != Switching
	}
	return o == Forget && !m.Runs()
}

// Brief returns the move for a user with only the right to the overview: without clients, names of keys and values.
func (m *Move) Brief() *Move {
	b := *m
	b.Programs, b.Error, b.Left = nil, "", slices.Clone(m.Left)
	for i := range b.Left {
		b.Left[i].Examples = nil
	}
	return &b
}

// Foremost returns the move that counts, or nil: one that runs, else the one that was heard of last.
func Foremost(moves []*Move) *Move {
	if len(moves) == 0 {
		return nil
	}
	if at := slices.IndexFunc(moves, (*Move).Runs); at >= 0 {
		return moves[at]
	}
	return slices.MaxFunc(moves, func(a, b *Move) int { return cmp.Compare(a.Heard.UnixNano(), b.Heard.UnixNano()) })
}

// Move returns the move from a Redis into one of the nodes, or nil.
func (r *Report) Move() *Move {
	var moves []*Move
	for i := range r.Nodes {
		if m := r.Nodes[i].Move; m != nil {
			moves = append(moves, m)
		}
	}
	return Foremost(moves)
}
