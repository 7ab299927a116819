package meta

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The roles of a cluster towards its archive. One without a side leads.
const (
	Leads    = "leads"    // it takes changes
	Demotes  = "demotes"  // it takes none, and has yet to write its last file
	Follows  = "follows"  // it is a standby
	Replaced = "replaced" // another cluster has taken over without asking
)

// sideSetting has the step, the role and the text of the last SIDE.
const sideSetting = "side"

// ErrOtherStep refuses a SIDE that was made from another one than the last.
var ErrOtherStep = errors.New("the role of the cluster has changed meanwhile")

// Side returns the number of the last SIDE, and what it has said. step is 0 if there was none.
func (s *State) Side() (step uint64, role, text string) {
	number, rest, _ := strings.Cut(s.settings[sideSetting], " ")
	step, _ = strconv.ParseUint(number, 10, 64) // 0 without the setting
	role, text, _ = strings.Cut(rest, " ")
	return step, role, text
}

// Taken is the partitions with which a cluster takes over.
type Taken struct {
	Partitions []Partition // with their numbers and shares
	// Orders and Highest are the highest numbers of an order and of a partition that the states know.
	Orders  uint64
	Highest uint32
}

// SideArgs returns the command for the next side behind a step. taken is nil if the partitions stay as they are.
func SideArgs(step uint64, role, text string, taken *Taken) []string {
	var b strings.Builder
	if taken != nil {
		fmt.Fprint(&b, taken.Orders, " ", taken.Highest)
		for _, p := range taken.Partitions {
			fmt.Fprintf(&b, ",%d %d %d %d", p.Number, p.First, p.End, p.Version)
		}
	}
	return []string{CmdSide, strconv.FormatUint(step+1, 10), role, text, b.String()}
}

func (s *State) side(args []string) (uint64, error) {
	step, _, _ := s.Side()
	role, next := args[1], s.layout.clone()
	switch {
	case args[0] != strconv.FormatUint(step+1, 10):
		return 0, ErrOtherStep
	case !slices.Contains([]string{Leads, Demotes, Follows, Replaced}, role):
		return 0, fmt.Errorf("no role %.40q", role)
	case role == Demotes && len(next.handovers) > 0:
		return 0, ErrBusy
	case args[3] != "":
		if err := next.take(args[3]); err != nil {
			return 0, err
		}
	case role == Follows: // each node of a standby has all partitions
		for i := range next.partitions {
			next.partitions[i].Nodes, next.partitions[i].Why = nil, ""
		}
	}
	_, err := s.set([]string{sideSetting, strings.Join(args[:3], " ")})
	if err == nil {
		s.layout = next
	}
	return 0, err
}

// take replaces the partitions by those that SideArgs has written.
func (l *layout) take(text string) error {
	parts := strings.Split(text, ",")
	var t Taken
	if _, err := fmt.Sscan(parts[0], &t.Orders, &t.Highest); err != nil || t.Highest > maxNumber {
		return errors.New("the partitions of a takeover can't be read")
	}
	for _, part := range parts[1:] {
		p := Partition{}
		if _, err := fmt.Sscan(part, &p.Number, &p.First, &p.End, &p.Version); err != nil {
			return fmt.Errorf("partition %.40q of a takeover: %w", part, err)
		}
		t.Partitions = append(t.Partitions, p)
	}
	*l = layout{orders: max(l.orders, t.Orders), lastPartition: max(l.lastPartition, t.Highest), partitions: t.Partitions}
	return l.check()
}

// mayArrange returns an error unless the cluster leads: the partitions of any other one are not its own.
func (s *State) mayArrange() error {
	if _, role, _ := s.Side(); role != "" && role != Leads {
		return errors.New("partitions can change only in a cluster that takes changes")
	}
	return nil
}

// leftSetting has what Left returns.
const leftSetting = "left"

// Left returns the highest number of a partition that has had slots, and that the cluster has no more; 0: there is none.
func (s *State) Left() uint32 {
	number, _ := strconv.ParseUint(s.settings[leftSetting], 10, 32) // 0 without the setting
	return uint32(number)
}

// noteLeft is called for each partition that is dropped.
func (s *State) noteLeft(p *Partition) {
	if p.Version == 0 || p.Number <= s.Left() {
		return
	}
	if s.settings == nil {
		s.settings = make(map[string]string)
	}
	if _, there := s.settings[leftSetting]; there || len(s.settings) < maxSettings {
		s.settings[leftSetting] = strconv.FormatUint(uint64(p.Number), 10)
	}
}
