package partitions

import (
	"errors"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/state/feature"
)

// Levels returns the lowest and the highest feature level of the partitions. Commands of the lowest level are allowed in every log. A
// binary must support the highest level to open the data directory. Only on a standby is the lowest level below the floor: elsewhere,
// a replica below it is still catching up.
func (s *Set) Levels() (lowest, highest uint32) {
	lowest = s.o.Table.Level()
	all := s.All()
	if s.resharded.Load() { // skip new replicas, which have not yet applied the log entry that sets their level
		all = slices.DeleteFunc(slices.Clone(all), func(pt *Partition) bool { return pt.ID != 0 && pt.Level() < feature.SlotMigration })
	}
	for _, pt := range all {
		lowest, highest = min(lowest, pt.Level()), max(highest, pt.Level())
	}
	if !s.Follows() {
		lowest = max(lowest, s.floor())
	}
	return lowest, highest
}

func (s *Set) floor() uint32 { return feature.FloorOf(s.o.Table.Level()) }

// awaitsFloor reports whether a replica must reach the floor before it serves clients or does maintenance. A sealed one rejects writes,
// and its level cannot rise.
func (pt *Partition) awaitsFloor() bool {
	return pt.Level() < pt.set.floor() && !pt.Follows() && !pt.Follower.Sealed()
}

// RaiseToFloor raises the partitions of a standalone primary to the floor, between Start and Run.
func (s *Set) RaiseToFloor() error {
	if !slices.ContainsFunc(s.All(), (*Partition).awaitsFloor) {
		return s.wantFloor(s.All()) // for a promotion, or an aborted demotion
	}
	for _, pt := range s.All() {
		if err := pt.RaiseBeforeRun(s.floor()); err != nil {
			return fmt.Errorf("raise partition %s to feature level %d: %w", pt.ID, s.floor(), err)
		}
	}
	s.logRaised(s.floor(), "start")
	return nil
}

// wantFloor makes the next entries of replicas that do not lead yet carry the floor.
func (s *Set) wantFloor(all []*Partition) (err error) {
	for _, pt := range all {
		err = errors.Join(err, pt.Raise(s.floor()))
	}
	return err
}

func (s *Set) logRaised(level uint32, cause string) {
	s.o.Logger.Info("feature level raised; older versions can no longer open the data directory",
		"feature-level", level, "needs-version", feature.VersionOf(level), "command", cause)
}

// Allows returns an error if commands of a feature level may not be written to the logs yet. It never
// raises the level, because that would prevent a rollback.
func (s *Set) Allows(level uint32, what string) error {
	if level <= s.allowed.Load() {
		return nil
	}
	if lowest, _ := s.Levels(); level > lowest {
		return s.levelError(level, what)
	}
	for was := s.allowed.Load(); was < level && !s.allowed.CompareAndSwap(was, level); was = s.allowed.Load() {
	}
	return nil
}

// levelError returns the reply to a command whose feature level the logs have not reached.
func (s *Set) levelError(level uint32, what string) error {
	if s.o.Cluster != nil {
		return s.o.Cluster.LevelError(level, what)
	}
	if err := s.o.ReadOnly(); err != nil { // a standby rejects millrace cluster upgrade too
		return err
	}
	return fmt.Errorf("ERR %s is not available yet: to enable it, run millrace cluster upgrade, which prevents a downgrade", what)
}

// Upgrade raises a standalone node to the highest feature level that this binary supports. It also
// returns when stop is closed. stop may be nil. cause is for the server log.
func (s *Set) Upgrade(stop <-chan struct{}, cause string) error {
	newest := s.o.Table.Level()
	if lowest, _ := s.Levels(); lowest < newest {
		if err := s.o.ReadOnly(); err != nil { // the raise would take effect when a standby is promoted
			return err
		}
		for _, pt := range s.All() {
			if err := pt.Raise(newest); err != nil {
				return err
			}
		}
		s.logRaised(newest, cause)
	}
	return s.Settings.LogNothing(stop) // append an entry to each log, which persists the new level
}
