package membership

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

func hasEachSlotOnce(all []commands.ClusterPartition) bool {
	var runs []hashslot.Range
	for i := range all {
		for _, slots := range all[i].Slots {
			runs = append(runs, hashslot.Range{First: slots.First, End: slots.Last + 1})
		}
	}
	return hashslot.CoverAll(runs)
}

// completeSlots assigns each slot to exactly one partition, as clients require. During a migration this node learns the slots of the
// source and of the target at different times, so both or neither may claim a slot. The slot then stays with the partition that has it
// in layout, unless the target already claims it. all holds the partitions of layout, in the same order.
func completeSlots(all []commands.ClusterPartition, layout []meta.Partition) {
	if hasEachSlotOnce(all) {
		return
	}
	owners := make([]*commands.ClusterPartition, hashslot.Slots)
	for i, p := range layout {
		for slot := p.First; slot < p.End; slot++ {
			owners[slot] = &all[i]
		}
	}
	for i, p := range layout {
		for _, slots := range all[i].Slots {
			for slot := slots.First; slot <= slots.Last; slot++ {
				if !p.Has(slot) {
					owners[slot] = &all[i]
				}
			}
		}
		all[i].Slots = nil
	}
	for slot, owner := range owners {
		switch {
		case owner == nil:
		case slot > 0 && owners[slot-1] == owner:
			owner.Slots[len(owner.Slots)-1].Last = uint16(slot)
		default:
			owner.Slots = append(owner.Slots, commands.SlotRange{First: uint16(slot), Last: uint16(slot)})
		}
	}
}
