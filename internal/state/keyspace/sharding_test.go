package keyspace_test

import (
	"errors"
	"testing"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

func TestUnshardedDatabasesMigrateWithTheirSlot(t *testing.T) {
	content := func(st *keyspace.State) uint64 { // without the ownership
		return keyspace.Redistribute([]*keyspace.State{st}, 1, func(int, uint16) int { return 0 })[0].Hash()
	}
	for _, source := range []*keyspace.State{goldenQueues(), goldenCollections(), goldenBlocks()} {
		for db := range source.Databases() {
			keyspace.SetMode(source.DB(db), keyspace.Mode{Version: 2, Unsharded: true})
		}
		view, want, target := source.View(), content(source), keyspace.New(1)
		viewed := view.Hash()
		deadline, _ := source.NextDeadline()
		first := hashslot.Assignment{Range: hashslot.Range{End: 1}, Version: 1}
		source.ExportBatch(&keyspace.MigrationBatch{Slots: hashslot.Range{First: 1, End: keyspace.Slots}}, first, 1, 1)
		batch := &keyspace.MigrationBatch{Slots: first.Range}
		source.ExportBatch(batch, hashslot.Assignment{Version: 2}, 1, 1)
		target.ImportBatch(batch, first, 2)
		if next, _ := target.NextDeadline(); content(target) != want || next != deadline || source.Memory() != 0 {
			t.Errorf("the target differs: deadline %d, want %d; %d bytes remain", next, deadline, source.Memory())
		}
		if err := errors.Join(source.Check(), target.Check()); err != nil {
			t.Error(err)
		}
		view.DB(0).Each(func(k *keyspace.Key) bool { return target.DB(0).Delete(b(k.Name())) })
		if view.Hash() != viewed {
			t.Error("the target has changed a view of the source")
		}
	}
}
