package commands_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/streams"
)

// coldQueue returns a machine with 2,000 jobs of 1 KB on disk, in runs that share a value. It has delivered the first.
func coldQueue(t *testing.T, rule string, run int) *queueMachine {
	m := queueWith(t, feature.Newest, rule, "")
	m.limitValues(t, 100)
	for i := range 2000 {
		m.do("XADD", "jobs", fmt.Sprint(i+1), "k", fmt.Sprint(i/run), "f", strings.Repeat("x", 1000))
	}
	m.expect(t, "~\nR c => 1-0")
	m.internal(fmt.Sprint("offload ", commands.BlockBytes, " 0 jobs 0-0 ", streams.MaxID))
	m.packer = commandstest.NewPacker(1)
	m.attachPacks()
	m.machine.OnWait(func(func()) { t.Error("the partition waits for the disk") })
	return m
}

const readTenJobs = "XREADGROUP GROUP g c COUNT 10 STREAMS jobs >"

func TestScatteredJobLoadsOneBlock(t *testing.T) {
	for _, rule := range []string{"ORDERBY k", "FAIRBY k"} {
		m := coldQueue(t, rule, 50)
		m.packer.PageCached = true
		if (commands.Preloader{Streams: m.machine.State().PackedStream}).NeedsLoad(m.request(strings.Fields(readTenJobs)...), m.now) {
			t.Errorf("%s: blocks in the page cache need a second pass", rule)
		}
		m.expect(t, readTenJobs+" => 501-0")
		if blocks := m.packer.Loads + m.packer.Expected; blocks > 10 {
			t.Errorf("%s: %d blocks for 10 jobs", rule, blocks)
		}
	}
}

func TestPrefetchStopsWithTheLookahead(t *testing.T) {
	m := coldQueue(t, "ORDERBY k", 1)
	for range 16 {
		r := m.request(strings.Fields(readTenJobs)...)
		for load := m.machine.Missing(r, m.now); load != nil; load = m.machine.Missing(r, m.now) {
			must.OK(t, load())
		}
		m.expect(t, readTenJobs)
	}
	if m.packer.Loads > 20 {
		t.Errorf("%d blocks for 160 jobs and a lookahead of 100", m.packer.Loads)
	}
}
