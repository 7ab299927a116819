package commands_test

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/streams"
)

func TestDropLostDeletesOnlyDeclaredBlocksWithinItsRange(t *testing.T) {
	drop := func(from, to uint64) commands.Request {
		name := keyspace.StreamName{Name: "a"}
		return commands.Request{Args: commands.DropLost(commands.PackRange{StreamName: name, From: streams.ID{Ms: from}, To: streams.ID{Ms: to}})}
	}
	for name, row := range map[string]struct {
		drop commands.Request
		loss commands.Loss
		want string
	}{
		"declared":         {drop(0, 99), everyPackLost, ":0\r\n"},
		"not declared":     {drop(0, 99), commands.Loss{}, ":40\r\n"},
		"beyond the range": {drop(50, 99), everyPackLost, ":40\r\n"},
		"part of a block":  {drop(2, 2), everyPackLost, ":40\r\n"},
	} {
		a := withPendingBlocks(newApplier())
		a.packer.Lost = row.loss.Covers
		must.OK(t, a.applyWithLoss(row.drop, row.loss))
		if got := a.do("XLEN", "a"); got != row.want {
			t.Errorf("%s: XLEN is %q, want %q", name, got, row.want)
		}
		must.OK(t, a.machine.State().Check())
	}
}

func TestGoldenDropLost(t *testing.T) {
	want, err := os.ReadFile("testdata/droplost.golden")
	must.OK(t, err)
	got := commands.DropLost(commands.PackRange{StreamName: keyspace.StreamName{DB: 3, Name: "s"}, From: streams.ID{Ms: 5, Seq: 1}, To: streams.ID{Ms: 9}})
	if !slices.EqualFunc(got, bytes.Fields(want), bytes.Equal) {
		t.Errorf("got %s, want %s", got, want)
	}
}
