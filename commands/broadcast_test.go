package commands_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/resp/wire"
)

// applyLines applies lines like "SET k v => +OK" as log entries, and checks how each reply begins.
// The commands are spelled out, because logs keep them.
func applyLines(t *testing.T, lines string) *commands.Machine {
	t.Helper()
	m := commands.NewMachine(commandstest.Table(), 2, slog.New(slog.DiscardHandler))
	m.AtLevel(feature.AtomicBroadcasts)
	for i, line := range strings.Split(strings.TrimSpace(lines), "\n") {
		command, want, _ := strings.Cut(line, " => ")
		args := bytes.Fields([]byte(command))
		cmd, err := commandstest.Table().Resolve(args)
		must.OK(t, err)
		m.Begin(uint64(i+1), 1000)
		if reply, _ := m.Apply(commands.Request{Command: cmd, Args: args, Proto: wire.RESP2}, 0, nil); !bytes.HasPrefix(reply, []byte(want)) {
			t.Errorf("%s: %q", line, reply)
		}
	}
	return m
}

func TestStepsOfABroadcast(t *testing.T) {
	for name, lines := range map[string]string{
		"a commit runs once": `
			SET k v
			broadcast.prepare 5 SWAPDB 0 1 => :5
			broadcast.prepare 5 SWAPDB 0 1 => :5
			broadcast.commit 5 => +OK
			broadcast.commit 5 => -ERR
			broadcast.prepare 5 SWAPDB 0 1 => -TRYAGAIN
			broadcast.abort 5 => :5
			EXISTS k => :0`,
		"the first decision wins": `
			SET k v
			broadcast.begin 0 FLUSHALL => :1
			broadcast.abort 1 => :0
			broadcast.commit 1 => -TRYAGAIN
			broadcast.begin 0 FLUSHALL => :2
			broadcast.begin 7 FLUSHALL => :8
			broadcast.commit 2 => -TRYAGAIN
			EXISTS k => :1`,
		"a late prepare fences nothing": `
			broadcast.abort 5 => :0
			broadcast.prepare 5 FLUSHALL => -TRYAGAIN
			SET k v => +OK`,
		"another number ends nothing": `
			broadcast.prepare 5 FLUSHALL
			broadcast.prepare 6 FLUSHDB => -TRYAGAIN
			broadcast.abort 6
			broadcast.abort 4
			broadcast.commit 6 => -TRYAGAIN
			broadcast.commit 5 => +OK`,
		"a flush fences writes": `
			SADD s a
			broadcast.prepare 1 FLUSHDB
			SADD s a => -TRYAGAIN
			EVAL return(1) 0 => -TRYAGAIN
			SCRIPT LOAD return(1) => -TRYAGAIN
			mode.set 1 0 => -TRYAGAIN
			SCARD s => :1
			broadcast.abort 1
			SADD s b => :1`,
		"a change of functions does not": `
			broadcast.prepare 1 FUNCTION FLUSH
			SET k v => +OK`,
		"a swap that would fail is not prepared": `
			mode.set 1 0
			broadcast.prepare 1 SWAPDB 0 9 => -ERR
			SET k v => +OK`,
	} {
		t.Run(name, func(t *testing.T) { applyLines(t, lines) })
	}
}

func TestPreparedPartitionExportsNoSlots(t *testing.T) {
	m := applyLines(t, "broadcast.prepare 1 FUNCTION FLUSH")
	export := commands.ExportBatch(keyspace.BatchID{Operation: 1, Version: 1}, 1, hashslot.Range{End: 100})
	if err := m.ApplyInternal(commands.Request{Args: export}, 0); err != commands.ErrBroadcastPending {
		t.Errorf("the export returns %v", err)
	}
}

func TestCompleteBroadcastRunsOnlyACommittedCommand(t *testing.T) {
	for committed, keys := range map[uint64]int{4: 1, 5: 0} {
		state := applyLines(t, "SET k v\nbroadcast.prepare 5 FLUSHALL").State()
		commands.CompleteBroadcast(commandstest.Table(), state, committed)
		if got := state.DB(0).Len(); got != keys {
			t.Errorf("%d is committed, and %d keys remain", committed, got)
		}
	}
}
