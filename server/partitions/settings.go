package partitions

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/config"
)

// Settings keeps the configuration in sync with the settings that are part of the partitions' replicated state.
type Settings struct {
	set         *Set
	initialized atomic.Bool       // Initialize has succeeded
	shown       commands.Settings // the values that CONFIG GET shows; accessed only by Adopt
}

// Follow registers the callbacks that apply configuration changes to the partitions.
func (ss *Settings) Follow(live *config.Live) {
	for i, setting := range settingsOf(live.Config()) {
		live.OnChange(setting.Name, func(c *config.Config) error { return ss.logSettings(ss.set.Serving(), settingsOf(c)[i]) })
	}
	live.OnChange("notify-keyspace-events", func(c *config.Config) error {
		ss.set.ConfigureNotifications(c)
		return nil
	})
	live.OnResetStat(ss.set.Stats.ResetCounts)
}

// settingsOf returns the settings of c that are part of a partition's state.
func settingsOf(c *config.Config) []commands.PartitionSetting {
	return []commands.PartitionSetting{
		{Name: "stream-node-max-bytes", Value: c.StreamNodeMaxBytes},
		{Name: "stream-node-max-entries", Value: c.StreamNodeMaxEntries},
		{Name: "stream-idmp-duration", Value: int64(c.StreamIDMPDuration / time.Second)},
		{Name: "stream-idmp-maxsize", Value: c.StreamIDMPMaxSize},
	}
}

// logSettings changes settings that are part of the partitions' states. It returns once the change
// is applied in all these partitions.
func (ss *Settings) logSettings(in []*Partition, settings ...commands.PartitionSetting) error {
	return ss.set.logInternal(nil, in, "this setting", commands.ChangeSettings(settings...))
}

// LogNothing proposes a no-op in each partition, and blocks until it is applied, and with it all previously acknowledged writes. It
// also returns when stop is closed. stop may be nil.
func (ss *Settings) LogNothing(stop <-chan struct{}) error {
	return ss.set.logInternal(stop, ss.set.Serving(), "this setting", commands.ChangeSettings(settingsOf(ss.set.o.Live.Config())...))
}

// ExplicitIDMP returns the stream-idmp-* settings that a configuration sets explicitly.
func ExplicitIDMP(c *config.Config) []commands.PartitionSetting {
	return slices.DeleteFunc(settingsOf(c), func(s commands.PartitionSetting) bool {
		return !strings.HasPrefix(s.Name, "stream-idmp-") || !c.IsExplicit(s.Name)
	})
}

var errNotReady = errors.New("partition 0 is not ready")

// Increase applies a setting to the partitions in which it has a smaller value, and reports whether
// there were any. Call it before Initialize, which updates the configuration. In a cluster, the
// partitions that this node cannot reach yet get the value from partition 0: see Adopt.
func (ss *Settings) Increase(to commands.PartitionSetting) (bool, error) {
	var smaller []*Partition
	for _, pt := range ss.set.All() {
		ready := ss.set.Solo != nil || pt.IsReady()
		if pt.ID == 0 && !ready {
			return false, errNotReady
		}
		reachable := pt.ID == 0 || ready && pt.Serving()
		if reachable && pt.setting(to.Name) < to.Value {
			smaller = append(smaller, pt)
		}
	}
	return len(smaller) > 0, ss.logSettings(smaller, to)
}

// setting returns the value of a setting in the replica's state.
func (pt *Partition) setting(name string) int64 {
	var c config.Config
	showing(pt.settings())(&c)
	all := settingsOf(&c)
	return all[slices.IndexFunc(all, func(s commands.PartitionSetting) bool { return s.Name == name })].Value
}

// Initialize reconciles the configuration with the settings in the partitions' states. A new partition gets its settings from the
// configuration. After that the state takes precedence, and CONFIG SET changes both. In a cluster, a new partition uses the
// configuration of its leader, not that of a node that is joining.
func (ss *Settings) Initialize() error {
	var fresh []*Partition
	for _, pt := range ss.set.All() {
		switch {
		case pt.ID != 0 && ss.set.resharded.Load(): // a partition added by resharding receives the settings with its first slots
		case ss.set.Solo == nil && !pt.IsReady(): // startup did not wait for it, and its state may lack the settings; see Settings.Adopt
		case !pt.Fresh():
			ss.set.o.Live.Adopt(showing(pt.settings()))
		case ss.set.o.Cluster == nil || pt.Leads():
			fresh = append(fresh, pt)
		}
	}
	err := ss.logSettings(fresh, settingsOf(ss.set.o.Live.Config())...)
	ss.initialized.Store(err == nil)
	return err
}

// Adopt makes CONFIG GET show the settings in partition 0's state, which CONFIG SET may have changed on another node. It also
// copies them to the other partitions that this node leads.
func (ss *Settings) Adopt() {
	if !ss.initialized.Load() {
		return // before Initialize, the states may not contain the configured settings yet
	}
	now := ss.set.All()[0].settings()
	if ss.shown != now {
		ss.shown = now
		ss.set.o.Live.Adopt(showing(now))
		return
	}
	var c config.Config
	showing(now)(&c)
	for _, pt := range ss.set.All() { // CONFIG SET reaches only the partitions on the node that received it, so update the rest
		if pt.Leads() && pt.settings() != now {
			pt.SubmitInternal(&replication.Request{Args: commands.ChangeSettings(settingsOf(&c)...), To: make(reply, 1)})
		}
	}
}

// showing returns a function that copies the settings of a state into a configuration.
func showing(s commands.Settings) func(*config.Config) {
	return func(c *config.Config) {
		c.StreamNodeMaxBytes, c.StreamNodeMaxEntries = int64(s.StreamNodeMaxBytes), int64(s.StreamNodeMaxEntries)
		c.StreamIDMPDuration, c.StreamIDMPMaxSize = time.Duration(s.IDMP.Duration)*time.Second, int64(s.IDMP.MaxSize)
	}
}
