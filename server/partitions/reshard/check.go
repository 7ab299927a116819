package reshard

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// maxExamples limits how many commands CheckSplit names.
const maxExamples = 5

// brokenBy returns the recent commands of the node's clients that a split would break; see routing.CrossSlotUse.BrokenBy.
var brokenBy = rpc.Method[plannedSplit, map[string]string]{Name: "reshard.BrokenBy", Timeout: stepWithin, Stage: rpc.Joined}

type plannedSplit struct {
	Partition hashslot.Range `json:"partition"`
	Slot      uint16         `json:"slot"`
}

func (r *Resharder) handleBrokenBy(_ context.Context, _ mesh.Identity, q plannedSplit) (map[string]string, error) {
	return r.CrossSlotUse.BrokenBy(q.Partition, q.Slot), nil
}

// CheckSplit takes the arguments of Split, and returns warnings about the commands that would then fail. It changes nothing.
func (r *Resharder) CheckSplit(ctx context.Context, partition, slot int) (warnings []string, err error) {
	if slot == commands.Halves {
		if slot, err = r.middle(ctx, partition, nil); err != nil {
			return nil, err
		}
	}
	state := r.Meta.State()
	p, _ := state.Partition(uint32(partition))
	if _, err := p.SplitSlot(strconv.Itoa(slot)); err != nil {
		return nil, err
	}
	examples := map[string]string{}
	for _, a := range brokenBy.All(ctx, r.RPC, state.Holders(new(meta.Partition)), plannedSplit{p.Range, uint16(slot)}) {
		if a.Err != nil {
			warnings = append(warnings, fmt.Sprintf("The clients of node %s were not checked: it does not respond.", meta.FormatID(a.Node)))
		}
		maps.Copy(examples, a.Value)
	}
	for i, kind := range slices.Sorted(maps.Keys(examples)) {
		if i == maxExamples {
			warnings = append(warnings, "So will "+display.Count(len(examples)-i, "more kind of command", "more kinds of commands")+".")
			break
		}
		warnings = append(warnings, "A client recently ran "+examples[kind]+", which will fail after the split.")
	}
	if len(examples) > 0 {
		warnings = append(warnings, overview.CrossSlotRemedies)
	}
	return warnings, nil
}
