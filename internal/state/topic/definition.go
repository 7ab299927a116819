package topic

import (
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/streams"
)

// Definition is the state that is stored under a topic's name.
type Definition struct {
	Spec
	Version  uint64 // starts at 1
	Settled  uint64 // the version that all shards have reached; 0 until they exist
	Deleting bool
	Groups   []GroupVersions // in order of name
}

// GroupVersions holds the versions of the definition in which a group was created, and in which its position was last set.
type GroupVersions struct {
	Name           string
	Created, Moved uint64
}

// Usable reports whether commands may be sent to the shards.
func (d *Definition) Usable() bool { return d.Settled > 0 && !d.Deleting }

// Unfinished reports whether a change has yet to reach all shards.
func (d *Definition) Unfinished() bool { return d.Settled < d.Version || d.Deleting }

// Config is what all shards of a topic have in common.
type Config struct {
	Definition
	Retention []string // the options of XQ.SET
	IDMP      idmp.Limits
	Settings  []GroupSettings // one for each of Groups
}

// GroupSettings is the configuration of a consumer group.
type GroupSettings struct {
	Start       streams.ID // the last-delivered ID that XGROUP has set
	Policy      []string   // the options of XQ.SET
	PausedUntil int64
}
