package disk

import (
	"bytes"
	"fmt"

	"github.com/millrace-io/millrace/replication"
)

// lostPacksFile holds tiered.Store.LostKeys. It only spares the node a restart, so errors are ignored.
const lostPacksFile = "lost-packs"

func (d *Disk) recallLostPacks() {
	d.lostPacks, _ = d.DataDir.File(lostPacksFile).Read()
	d.Packs.RecallLost(d.lostPacks)
}

func (d *Disk) saveLostPacks() {
	if keys := d.Packs.LostKeys(); !bytes.Equal(keys, d.lostPacks) {
		_ = d.DataDir.File(lostPacksFile).Write(keys)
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
