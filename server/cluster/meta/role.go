package meta

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The roles of a cluster that shares a log archive with another cluster. A cluster without a recorded role is the primary.
const (
	Leads    = "leads"    // primary: accepts writes
	Demotes  = "demotes"  // being demoted: rejects writes, and has yet to write its last archive file
	Follows  = "follows"  // standby
	Replaced = "replaced" // former primary: another cluster was promoted by force
)

// roleSetting is the cluster setting that stores the latest role change (SIDE command): its sequence number, the role and an opaque
// text.
const roleSetting = "side"

// ErrStaleStep rejects a role change (SIDE command) whose sequence number does not directly follow that of the latest one.
var ErrStaleStep = errors.New("the cluster role was changed concurrently")

// Role returns the latest role change: its sequence number (step), the role, and the opaque text stored with it. step is 0 if the role
// has never changed.
func (s *State) Role() (step uint64, role, text string) {
	number, rest, _ := strings.Cut(s.settings[roleSetting], " ")
	step, _ = strconv.ParseUint(number, 10, 64) // 0 if the setting is absent
	role, text, _ = strings.Cut(rest, " ")
	return step, role, text
}

// TakeoverLayout is the partition layout that a standby cluster adopts when it is promoted.
type TakeoverLayout struct {
	Partitions []Partition // with their numbers and slot assignments
	// LastOperation and Highest are the highest operation number and the highest partition number recorded in any partition's
	// replicated state.
	LastOperation uint64
	Highest       uint32
}

// SideArgs returns the command that changes the cluster's role. step is the sequence number of the previous role change. taken is the
// new partition layout, or nil if it is unchanged.
func SideArgs(step uint64, role, text string, taken *TakeoverLayout) []string {
	var b strings.Builder
	if taken != nil {
		fmt.Fprint(&b, taken.LastOperation, " ", taken.Highest)
		for _, p := range taken.Partitions {
			fmt.Fprintf(&b, ",%d %d %d %d", p.Number, p.First, p.End, p.Version)
		}
	}
	return []string{CmdSide, strconv.FormatUint(step+1, 10), role, text, b.String()}
}

func (s *State) setRole(args []string) (uint64, error) {
	step, _, _ := s.Role()
	role, next := args[1], s.layout.clone()
	switch {
	case args[0] != strconv.FormatUint(step+1, 10):
		return 0, ErrStaleStep
	case !slices.Contains([]string{Leads, Demotes, Follows, Replaced}, role):
		return 0, fmt.Errorf("unknown cluster role %.40q", role)
	case role == Demotes && len(next.migrations) > 0:
		return 0, ErrBusy
	case args[3] != "":
		if err := next.replaceFrom(args[3]); err != nil {
			return 0, err
		}
	case role == Follows: // every node of a standby holds all partitions
		for i := range next.partitions {
			next.partitions[i].Nodes, next.partitions[i].Why = nil, ""
		}
	}
	_, err := s.set([]string{roleSetting, strings.Join(args[:3], " ")})
	if err == nil {
		s.layout = next
	}
	return 0, err
}

// replaceFrom replaces the layout with the one that SideArgs encoded in text.
func (l *layout) replaceFrom(text string) error {
	parts := strings.Split(text, ",")
	var t TakeoverLayout
	if _, err := fmt.Sscan(parts[0], &t.LastOperation, &t.Highest); err != nil || t.Highest > maxNumber {
		return errors.New("cannot parse the partition layout of a promotion")
	}
	for _, part := range parts[1:] {
		p := Partition{}
		if _, err := fmt.Sscan(part, &p.Number, &p.First, &p.End, &p.Version); err != nil {
			return fmt.Errorf("partition %.40q in the layout of a promotion: %w", part, err)
		}
		t.Partitions = append(t.Partitions, p)
	}
	*l = layout{lastOperation: max(l.lastOperation, t.LastOperation), lastPartition: max(l.lastPartition, t.Highest), partitions: t.Partitions}
	return l.check()
}

// IsPrimary reports whether the cluster has the role of a primary.
func (s *State) IsPrimary() bool {
	_, role, _ := s.Role()
	return role == "" || role == Leads
}

// checkPrimary returns an error unless the cluster is the primary. Any other cluster does not control its own partitions.
func (s *State) checkPrimary() error {
	if !s.IsPrimary() {
		return errors.New("partitions can be changed only in a primary cluster")
	}
	return nil
}

// droppedSetting is the setting that stores the result of HighestDropped.
const droppedSetting = "left"

// HighestDropped returns the highest number of a dropped partition that once owned slots, or 0 if there is none.
func (s *State) HighestDropped() uint32 {
	number, _ := strconv.ParseUint(s.settings[droppedSetting], 10, 32) // 0 if the setting is absent
	return uint32(number)
}

// recordDropped updates HighestDropped for a partition that is being dropped.
func (s *State) recordDropped(p *Partition) {
	if p.Version == 0 || p.Number <= s.HighestDropped() {
		return
	}
	if s.settings == nil {
		s.settings = make(map[string]string)
	}
	if _, there := s.settings[droppedSetting]; there || len(s.settings) < maxSettings {
		s.settings[droppedSetting] = strconv.FormatUint(uint64(p.Number), 10)
	}
}
