package disk

import (
	"bytes"
	"fmt"

	"github.com/millrace-io/millrace/replication"
)

// lostPacksFile holds tiered.Store.LostKeys. Without it, a start finds the losses again, so errors are ignored.
const lostPacksFile = "lost-packs"

func (d *Disk) recallLostPacks() {
	d.lostPacks, _ = d.DataDir.File(lostPacksFile).Read()
	d.Packs.RecallLost(d.lostPacks)
}

// SaveLostPacks records the lost packs for the next start, if they have changed. Calls must not overlap.
func (d *Disk) SaveLostPacks() {
	keys := d.Packs.LostKeys()
	if !bytes.Equal(keys, d.lostPacks) && d.DataDir.File(lostPacksFile).Write(keys) == nil {
		d.lostPacks = keys
	}
}

// Skips returns the file for a partition's replication.Options.Skips.
func (d *Disk) Skips(id replication.PartitionID) replication.StateFile {
	return d.DataDir.File(fmt.Sprintf("skipped-%d.json", id))
}

// Diverged returns the file for a partition's replication.Options.Diverged.
func (d *Disk) Diverged(id replication.PartitionID) replication.StateFile {
	return d.DataDir.File(fmt.Sprintf("diverged-%d.json", id))
}

// ReadBound returns the file for a partition's replication.Options.ReadBound.
func (d *Disk) ReadBound(id replication.PartitionID) replication.StateFile {
	return d.DataDir.File(fmt.Sprintf("read-bound-%d.json", id))
}
