package partitions

import (
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/config"
)

// FollowSettings has changes of the settings take effect that the partitions' states depend on.
func (s *Set) FollowSettings(live *config.Live) {
	for i, setting := range settingsOf(live.Config()) {
		live.OnChange(setting.Name, func(c *config.Config) error { return s.logSettings(s.Serving(), settingsOf(c)[i]) })
	}
	live.OnChange("notify-keyspace-events", func(c *config.Config) error {
		s.TellEvents(c)
		return nil
	})
	live.OnResetStat(s.ResetCounts)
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
func (s *Set) logSettings(in []*Partition, settings ...commands.PartitionSetting) error {
	return s.logInternal(nil, in, "this setting", commands.ChangeSettings(settings...))
}

// LogNothing logs an entry in each partition that changes nothing. It returns once that is applied, and with it all that was
// acknowledged before. The wait also ends when stop is closed, which may be nil.
func (s *Set) LogNothing(stop <-chan struct{}) error {
	return s.logInternal(stop, s.Serving(), "this setting", commands.ChangeSettings(settingsOf(s.o.Live.Config())...))
}

// SettleSettings makes the configuration agree with the settings in the partitions' states. A new
// partition takes them from the configuration. After that the state counts, and CONFIG SET changes
// both. For a new partition of a cluster the configuration of its leader counts, not that of a node
// that joins at that moment.
func (s *Set) SettleSettings() error {
	var fresh []*Partition
	for _, pt := range s.All() {
		switch {
		case pt.ID != 0 && s.arranged.Load(): // it gets them with its first slots
		case !pt.Fresh():
			s.o.Live.Adopt(showing(pt.settings()))
		case s.o.Cluster == nil || pt.Leads():
			fresh = append(fresh, pt)
		}
	}
	err := s.logSettings(fresh, settingsOf(s.o.Live.Config())...)
	s.settled.Store(err == nil)
	return err
}

// AdoptSettings makes CONFIG GET show the settings in the partitions' states. In a cluster CONFIG
// SET may have changed them on another node. The partitions that this node leads follow partition 0.
func (s *Set) AdoptSettings() {
	if !s.settled.Load() {
		return // the states may lack the settings of this node's configuration
	}
	now := s.All()[0].settings()
	if s.shown != now {
		s.shown = now
		s.o.Live.Adopt(showing(now))
		return
	}
	var c config.Config
	showing(now)(&c)
	for _, pt := range s.All() { // CONFIG SET has reached only the partitions of its node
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
