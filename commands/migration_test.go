package commands_test

import (
	"bytes"
	"errors"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

type batchMap map[keyspace.BatchID]*keyspace.MigrationBatch

func (m batchMap) Put(p *keyspace.MigrationBatch)                   { m[p.ID] = p }
func (m batchMap) Get(id keyspace.BatchID) *keyspace.MigrationBatch { return m[id] }

// halves are two partitions that together own all slots.
type halves struct {
	t     *testing.T
	of    [2]*commands.Machine
	order uint64
}

func machineWith(slots hashslot.Range, group uint32, batches batchMap) *commands.Machine {
	m := commands.NewMachine(commandstest.Table(), 16, slog.New(slog.DiscardHandler))
	m.AtLevel(feature.SlotMigration)
	m.SetGroup(group)
	m.SetInitialSlots(slots, batches)
	return m
}

// move migrates slots until the second partition starts at border. Each command is logged twice, as can happen after a leader change.
func (h *halves) move(border uint16) {
	from, to := 0, 1
	slots := hashslot.Range{First: border, End: uint16(h.of[0].Ownership().Len())}
	if slots.First > slots.End {
		from, to, slots = 1, 0, hashslot.Range{First: slots.End, End: slots.First}
	}
	if slots.Len() == 0 {
		return
	}
	twice := func(m int, args [][]byte) {
		for range 2 {
			if err := h.of[m].ApplyInternal(commands.Request{Args: args}, 0); err != nil {
				h.t.Fatalf("%s: %v", args, err)
			}
		}
	}
	h.order++
	id := keyspace.BatchID{Operation: h.order, Version: h.of[from].Ownership().Version + 1}
	twice(from, commands.ExportBatch(id, uint32(to), slots))
	twice(to, commands.ImportBatch(uint32(from), h.of[from].Ownership()))
	twice(from, commands.MarkBatchDurable(id, true))
}

// owner returns the partition with all keys of a command, nil if there is none.
func (h *halves) owner(c *commands.Command, args [][]byte) *commands.Machine {
	var keys commands.Keys
	names := commands.Names(keys.Of(c, args), args)
	for _, m := range h.of {
		has := m.Ownership().Range
		if len(names) > 0 && !slices.ContainsFunc(names, func(name []byte) bool { return !has.Has(keyspace.Slot(name)) }) {
			return m
		}
	}
	return nil
}

// Two partitions that migrate slots back and forth return the same replies and hold the same keys as one partition with all slots.
// Migration does not affect existing views, and the partitions restart from snapshots.
func TestHalvesAgreeWithTheWhole(t *testing.T) {
	r, batches := rand.New(rand.NewPCG(newSeed(t), 8)), batchMap{}
	grammar := keyGrammar
	grammar.Shapes = slices.Concat(grammar.Shapes, collectionShapes, sizedReads)
	grammar.Made = map[byte]func(*rand.Rand) string{
		'm': func(r *rand.Rand) string { return []string{"1", "3", "7", "600"}[r.IntN(4)] },
		's': func(r *rand.Rand) string { return strconv.Itoa(1 + r.IntN(600)) },
	}
	whole, table := machineWith(hashslot.All, 0, nil), commandstest.Table()
	h := &halves{t: t, of: [2]*commands.Machine{machineWith(hashslot.All, 0, batches), machineWith(hashslot.Range{}, 1, batches)}}
	now := int64(commandstest.CoreTime)
	checkView := func() {}
	for index := range uint64(*randomCommands / 4) {
		now += int64(r.IntN(2))
		for _, m := range append(h.of[:], whole) {
			m.Begin(index+1, now)
		}
		if r.IntN(40) == 0 {
			checkView() // the other partition has meanwhile changed keys that the view shares
			i := r.IntN(2)
			var before sectionList
			view := h.of[i].View()
			err := view.Snapshot(&before)
			h.move(uint16(min(max(r.IntN(2*keyspace.Slots)-keyspace.Slots/2, 0), keyspace.Slots)))
			checkView = func() {
				var after sectionList
				if err := errors.Join(err, view.Snapshot(&after), h.of[0].State().Check(), h.of[1].State().Check()); err != nil || !reflect.DeepEqual(before, after) {
					t.Fatalf("%d: a move has changed a view, or %v", index, err)
				}
			}
			checkView()
			var snapshot sectionList
			if err := errors.Join(h.of[i].View().Snapshot(&snapshot), h.of[i].Restore(&snapshot)); err != nil {
				t.Fatal(err)
			}
			continue
		}
		args := grammar.Draw(r)
		c, err := table.Find(args)
		if err != nil || c.Run == nil || h.owner(c, args) == nil {
			continue
		}
		request := commands.Request{Command: c, Args: args, Proto: wire.RESP3}
		want, _ := whole.Apply(request, 0, nil)
		if got, _ := h.owner(c, args).Apply(request, 0, nil); !bytes.Equal(got, want) {
			t.Fatalf("%d: %.300q: %.300q, want %.300q", index, args, got, want)
		}
	}
	if h.order == 0 {
		t.Error("no slots have moved")
	}
}
