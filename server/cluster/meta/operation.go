package meta

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/hashslot"
)

// maxNumber is the highest partition number. Numbers are never reused.
const maxNumber = 1<<20 - 2

// ByOperator is the reason recorded for an operation that an operator has requested. A partition placed with this reason is pinned.
const ByOperator = "ordered"

// LevelSetting is the setting that holds the cluster's feature level.
const LevelSetting = "level"

// ErrBusy rejects an operation while a slot migration is in progress.
var ErrBusy = errors.New("a slot migration is in progress: wait for it to finish, or cancel it")

func (l *layout) known(text string) (*Partition, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	at, found := find(l.partitions, uint32(n))
	if err != nil || !found {
		return nil, fmt.Errorf("no such partition %.40q", text)
	}
	return &l.partitions[at], nil
}

// migrationSource returns the source partition for a new slot migration. It also validates why, the operation's reason.
func (l *layout) migrationSource(text, why string) (*Partition, error) {
	p, err := l.known(text)
	switch {
	case err != nil:
		return nil, err
	case len(l.migrations) > 0:
		return nil, ErrBusy
	case p.Len() == 0:
		return nil, fmt.Errorf("partition %d has no slots", p.Number)
	}
	return p, checkWhy(why)
}

func checkWhy(why string) error {
	if len(why) > maxText {
		return fmt.Errorf("the reason for an operation must be at most %d bytes", maxText)
	}
	return nil
}

func (l *layout) addMigration(from, to uint32, slots hashslot.Range, why string) {
	l.lastOperation++
	l.migrations = append(l.migrations, Migration{Operation: l.lastOperation, From: from, To: to, Slots: slots, Why: why})
}

// split migrates the slots from a given slot on to a new partition. Partition 0 also migrates its remaining slots to a second new
// partition, because it holds the users and must stay on all nodes. It may therefore also be split at its first slot.
func (s *State) split(args []string) (uint64, error) {
	return s.updateLayout(func(l *layout) error {
		source, err := l.migrationSource(args[0], args[2])
		if err != nil {
			return err
		}
		p := *source
		slot, err := p.SplitSlot(args[1])
		switch {
		case err != nil:
			return err
		case l.lastPartition+2 > maxNumber:
			return fmt.Errorf("partition number limit reached (%d): %w", maxNumber, ErrFull)
		}
		parts := []hashslot.Range{{First: slot, End: p.End}}
		if p.Number == 0 && slot > p.First {
			parts = slices.Insert(parts, 0, hashslot.Range{First: p.First, End: slot})
		}
		founders := slices.DeleteFunc(s.Holders(&p), func(id uint64) bool { n, _ := s.Node(id); return n.Phase != Member })
		if len(founders) == 0 {
			return fmt.Errorf("no node that hosts partition %d has finished joining", p.Number)
		}
		for _, slots := range parts {
			l.lastPartition++
			l.addMigration(p.Number, l.lastPartition, slots, args[2])
			l.partitions = append(l.partitions, Partition{
				Number: l.lastPartition, Nodes: p.Nodes, Placed: l.lastOperation, Why: s.inheritedPin(&p), Founders: founders,
			})
		}
		return nil
	})
}

// inheritedPin returns Partition.Why for a partition that is split from source. Pins are inherited from feature level 5.
func (s *State) inheritedPin(source *Partition) string {
	text, _ := s.Setting(LevelSetting)
	if level, _ := strconv.Atoi(text); level >= feature.InheritedPins && source.Why == ByOperator {
		return ByOperator
	}
	return ""
}

// SplitSlot parses the slot at which to split the partition, and checks that it is possible.
func (p *Partition) SplitSlot(text string) (uint16, error) {
	least := p.First + 1
	if p.Number == 0 {
		least = p.First
	}
	slot, err := strconv.ParseUint(text, 10, 16)
	switch {
	case p.Len() == 0:
		return 0, fmt.Errorf("partition %d has no slots", p.Number)
	case least == p.End:
		return 0, fmt.Errorf("partition %d has only slot %d, and a single slot cannot be split", p.Number, p.First)
	case err != nil || slot < uint64(least) || slot >= uint64(p.End):
		return 0, fmt.Errorf("partition %d can be split at a slot from %d to %d, not at %.40q", p.Number, least, p.End-1, text)
	}
	return uint16(slot), nil
}

const merging = "a merge needs the same nodes"

// merge migrates all slots of a partition to its neighbour, after first placing it on the neighbour's nodes. The neighbour is the
// partition with the preceding slots, or else the one with the following slots, or else partition 0.
func (s *State) merge(args []string) (uint64, error) {
	return s.updateLayout(func(l *layout) error {
		p, err := l.migrationSource(args[0], args[1])
		if err != nil {
			return err
		}
		to := &l.partitions[neighbourOf(l.partitions, p)]
		if to == p {
			return errors.New("there is no other partition to merge with")
		}
		l.addMigration(p.Number, to.Number, p.Range, args[1])
		if p.Number != 0 {
			p.Nodes, p.Placed, p.Why = to.Nodes, l.lastOperation, merging
		} else {
			to.Nodes, to.Placed, to.Why = nil, l.lastOperation, merging
		}
		return nil
	})
}

func neighbourOf(all []Partition, p *Partition) (index int) {
	return max(0, slices.IndexFunc(all, func(o Partition) bool {
		return o.Len() > 0 && (o.End == p.First || p.First == 0 && o.First == p.End)
	}))
}

// MergeTarget returns the partition that would receive the slots if the given partition were merged.
func (s *State) MergeTarget(number uint32) (to Partition, ok bool) {
	p, there := s.Partition(number)
	if !there {
		return to, false
	}
	all := s.Layout()
	to = all[neighbourOf(all, &p)]
	return to, to.Number != number
}

// finishMigration completes a slot migration, and records the new slot assignments of its two partitions.
func (s *State) finishMigration(args []string) (uint64, error) {
	var operation uint64
	var from, to hashslot.Assignment
	_, err := fmt.Sscan(strings.Join(args, " "), &operation, &from.First, &from.End, &from.Version, &to.First, &to.End, &to.Version)
	if err != nil {
		return 0, fmt.Errorf("complete slot migration: %w", err)
	}
	if len(s.Migrations()) == 0 || s.Migrations()[0].Operation != operation {
		return 0, nil // already completed
	}
	return s.updateLayout(func(l *layout) error {
		h := l.migrations[0]
		l.migrations = l.migrations[1:]
		for number, assignment := range map[uint32]hashslot.Assignment{h.From: from, h.To: to} {
			at, _ := find(l.partitions, number)
			l.partitions[at].Assignment, l.partitions[at].Founders = assignment, nil
		}
		return l.check()
	})
}

// HandedArgs returns the command that completes a slot migration.
func HandedArgs(operation uint64, from, to hashslot.Assignment) []string {
	return strings.Fields(fmt.Sprintln(CmdHanded, operation, from.First, from.End, from.Version, to.First, to.End, to.Version))
}

// cancel makes the running slot migration end with the slots migrated so far, and drops the queued migrations.
func (s *State) cancel([]string) (uint64, error) {
	if len(s.Migrations()) == 0 {
		return 0, errors.New("no slot migration is in progress")
	}
	return s.updateLayout(func(l *layout) error {
		l.migrations = l.migrations[:1]
		l.migrations[0].Cancelled = true
		return nil
	})
}

// place sets the nodes that should hold the replicas of a partition. During a slot migration the placement also applies to the other
// partition, because both need the same nodes.
func (s *State) place(args []string) (uint64, error) {
	nodes, err := s.nodesOf(args[1])
	if err = errors.Join(err, checkWhy(args[2])); err != nil {
		return 0, err
	}
	return s.updateLayout(func(l *layout) error {
		named, err := l.known(args[0])
		if err != nil {
			return err
		}
		l.lastOperation++
		for i := range l.partitions {
			p := &l.partitions[i]
			switch {
			case p != named && !(l.isMigrating(p.Number) && l.isMigrating(named.Number)):
			case p.Number != 0:
				p.Nodes, p.Placed, p.Why = nodes, l.lastOperation, args[2]
			case p == named:
				return errors.New("partition 0 stores the users and must stay on all nodes: split it to move its slots to partitions that can be placed")
			default:
				return ErrBusy
			}
		}
		return nil
	})
}

// AllNodes is the argument of PLACE that selects all nodes.
const AllNodes = "all"

// PlaceArgs returns the command that places a partition on nodes, or on all nodes if nodes is nil.
func PlaceArgs(partition uint32, nodes []uint64, why string) []string {
	ids := make([]string, len(nodes))
	for i, id := range nodes {
		ids[i] = FormatID(id)
	}
	if nodes == nil {
		ids = []string{AllNodes}
	}
	return []string{CmdPlace, fmt.Sprint(partition), strings.Join(ids, ","), why}
}

func (s *State) nodesOf(list string) (ids []uint64, err error) {
	if list == AllNodes {
		return nil, nil
	}
	for text := range strings.SplitSeq(list, ",") {
		at, err := s.knownText(text)
		switch {
		case err != nil:
			return nil, fmt.Errorf("node %.40s: %w", text, err)
		case s.nodes[at].Phase == Leaving:
			return nil, fmt.Errorf("node %s: %w", text, ErrLeaving)
		case slices.Contains(ids, s.nodes[at].ID):
			return nil, fmt.Errorf("node %s is listed twice", text)
		}
		ids = append(ids, s.nodes[at].ID)
	}
	slices.Sort(ids)
	return ids, nil
}
