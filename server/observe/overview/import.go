package overview

import (
	"cmp"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// ImportReport is the progress of an import from a running Redis, which `millrace import` sends to its node with MILLRACE MOVEREPORT. It
// never contains a password.
type ImportReport struct {
	ID      string       `json:"id"`      // identifies this run of the import
	Name    display.Text `json:"name"`    // display name of the Redis
	From    display.Text `json:"from"`    // address of the Redis, in the format of --from
	Version display.Text `json:"version"` // such as "Redis 7.0.15"; empty if unknown
	To      display.Text `json:"to"`      // address at which the import reaches the node
	Stage   Stage        `json:"stage"`
	AtOnce  bool         `json:"switches_by_itself"`

	KeysThere int64   `json:"keys_in_redis"` // -1 if unknown
	Keys      int64   `json:"keys_copied"`
	Size      int64   `json:"bytes"` // total size of all keys as sent by the Redis; 0 until all are sent
	Copied    int64   `json:"bytes_copied"`
	Copying   float64 `json:"copying_seconds"` // duration of the copy, or its duration so far
	Waiting   int64   `json:"bytes_waiting"`   // later writes buffered on the import's disk
	Behind    float64 `json:"behind_seconds"`  // -1 if the Redis does not respond
	InStep    bool    `json:"in_step"`

	Left     []LeftBehind `json:"left_behind,omitempty"`
	Clients  int          `json:"clients"`            // clients of the Redis; -1 if unknown
	Programs []OldProgram `json:"programs,omitempty"` // the programs with the most clients

	// The results of the switchover from the Redis to Millrace.
	Moved    int          `json:"keys_moved"`
	Compared int          `json:"keys_compared"`
	Took     float64      `json:"switch_seconds"`
	Error    display.Text `json:"error,omitempty"` // may quote values
	Fenced   bool         `json:"fenced"`          // the Redis rejects writes, or may do so
}

// Stage is the stage of an import.
type Stage string

// The stages. The last three are final.
const (
	Copying   Stage = "copying"
	Following Stage = "following"
	Switching Stage = "switching"
	Moved     Stage = "moved"
	Stopped   Stage = "stopped"
	Failed    Stage = "failed"
)

// Stages lists all stages of an import.
var Stages = []Stage{Copying, Following, Switching, Moved, Stopped, Failed}

// Action is an operator's request for an import. The import receives it as the reply to its next report.
type Action string

// The actions. Forget is handled by the node, and is not sent to the import process.
const (
	Switch Action = "switch"
	Stop   Action = "stop"
	Forget Action = "forget"
)

// LeftBehind describes keys or users of one kind that cannot be imported.
type LeftBehind struct {
	Kind     display.Text   `json:"kind"` // such as "values of the module ReJSON"
	Count    int            `json:"count"`
	Examples []display.Text `json:"examples,omitempty"`
}

// OldProgram groups the clients of the source Redis that have the same name and user.
type OldProgram struct {
	Name    display.Text   `json:"name"`
	User    display.Text   `json:"user"` // empty before Redis 6.0
	Clients int            `json:"clients"`
	Idle    float64        `json:"idle_seconds"` // time since any of the clients last sent a command
	Hosts   []display.Text `json:"hosts"`        // only the first few
	InAll   int            `json:"hosts_in_all"`
}

// Import is a node's view of an import: the last report, plus what the node has recorded itself.
type Import struct {
	ImportReport
	Node   string    `json:"node"`
	Began  time.Time `json:"began"`
	Heard  time.Time `json:"heard"`  // when the last report arrived
	Silent bool      `json:"silent"` // the import stopped reporting before it ended, so its metrics are stale
	Action Action    `json:"order"`  // the operator's request that the import has not fetched yet
	// Past is the history of the import's lag: the maximum of Behind in each interval since Began, or -1 where it is unknown.
	Past  []float64 `json:"past"`
	Every float64   `json:"every_seconds"`
}

// Ended reports whether the import has reported a final stage.
func (r *ImportReport) Ended() bool {
	return r.Stage == Moved || r.Stage == Stopped || r.Stage == Failed
}

// Runs reports whether the import is still running and can receive an action.
func (im *Import) Runs() bool { return !im.Ended() && !im.Silent }

// Accepts reports whether the action is valid in the current state.
func (im *Import) Accepts(o Action) bool {
	switch o {
	case Switch:
		return im.Runs() && im.Stage == Following && im.InStep && !im.AtOnce && im.Action != Stop
	case Stop:
		return im.Runs() && im.Stage != Switching
	}
	return o == Forget && !im.Runs()
}

// Brief returns a redacted copy for a user who may only see the overview. It omits clients, key names and values.
func (im *Import) Brief() *Import {
	b := *im
	b.Programs, b.Error, b.Left = nil, "", slices.Clone(im.Left)
	for i := range b.Left {
		b.Left[i].Examples = nil
	}
	return &b
}

// CurrentImport returns a running import if there is one, and otherwise the import that reported last. It returns nil for an empty list.
func CurrentImport(moves []*Import) *Import {
	if len(moves) == 0 {
		return nil
	}
	if at := slices.IndexFunc(moves, (*Import).Runs); at >= 0 {
		return moves[at]
	}
	return slices.MaxFunc(moves, func(a, b *Import) int { return cmp.Compare(a.Heard.UnixNano(), b.Heard.UnixNano()) })
}

// Import returns the current import into any of the nodes, or nil.
func (r *Report) Import() *Import {
	var moves []*Import
	for i := range r.Nodes {
		if m := r.Nodes[i].Import; m != nil {
			moves = append(moves, m)
		}
	}
	return CurrentImport(moves)
}
