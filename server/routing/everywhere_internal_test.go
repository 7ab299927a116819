package routing

import (
	"bytes"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication"
)

type lastReply struct{ text string }

func (l *lastReply) Fill(_ replication.Outcome, reply []byte) { l.text = string(reply) }

// twoPartitions returns the router of a cluster, and a request for it.
func twoPartitions(line string) (*slotRouter, *[2]noting, *replication.Request) {
	parts := new([2]noting)
	var routes []Route
	for i := range parts {
		routes = append(routes, Route{replication.PartitionID(i), hashslot.Assignment{Range: hashslot.InitialRange(i, 2)}, &parts[i]})
	}
	r := newSlotRouter(Options{Routes: func() []Route { return slices.Clone(routes) }, Flush: func() {}})
	r.reroute()
	args := bytes.Fields([]byte(line))
	return r, parts, &replication.Request{Op: commandstest.Table().Named(args), Args: args, Keys: new(commands.Keys), To: new(lastReply)}
}

func TestDestructiveCommandRunsNowhereIfAPartitionRejectsWrites(t *testing.T) {
	lines := "FLUSHALL,FLUSHDB,SWAPDB 0 1,SCRIPT FLUSH,FUNCTION FLUSH,FUNCTION DELETE l,FUNCTION LOAD x,FUNCTION RESTORE x"
	for line := range strings.SplitSeq(lines, ",") {
		for outcome, want := range map[replication.Outcome]string{replication.NotRun: "-MISCONF", replication.Uncertain: "-CLUSTERDOWN"} {
			r, parts, q := twoPartitions(line)
			must.OK(t, r.Route(q))
			r.Submit([]*replication.Request{q})
			parts[0].got[0].To.Fill(replication.Ran, []byte("+OK\r\n"))
			parts[1].got[0].To.Fill(outcome, []byte("-MISCONF\r\n"))
			ran := slices.ContainsFunc(parts[0].got, func(q *replication.Request) bool { return q.Args != nil })
			if got := q.To.(*lastReply).text; ran || !strings.HasPrefix(got, want) {
				t.Errorf("%s: %q, want %s; it ran in the healthy partition: %t", line, got, want, ran)
			}
		}
	}
}

func TestLibraryIsRejectedIfAPartitionLacksMemory(t *testing.T) {
	for line, want := range map[string]error{"FUNCTION LOAD x": commands.ErrOOM, "FUNCTION RESTORE x": commands.ErrOOM, "FLUSHALL": nil} {
		r, _, q := twoPartitions(line)
		r.Options.Full = new(atomic.Pointer[[]replication.PartitionID])
		r.Options.Full.Store(&[]replication.PartitionID{1})
		if err := r.Route(q); err != want {
			t.Errorf("%s: %v, want %v", line, err, want)
		}
	}
}

func TestPartialEffectIsUncertain(t *testing.T) {
	const ok, down, missing = "+OK\r\n", "-CLUSTERDOWN\r\n", "-ERR Library not found\r\n"
	for _, row := range []struct{ line, first, second, want string }{
		{"SWAPDB 0 1", ok, ok, ok},
		{"SWAPDB 0 1", down, down, down},
		{"SWAPDB 0 1", down, ok, "-UNCERTAIN"},
		{"SWAPDB 0 1", down, "-UNCERTAIN\r\n", "-UNCERTAIN"},
		{"FLUSHALL", ok, down, "-UNCERTAIN"},
		{"FLUSHDB", ok, "", "-UNCERTAIN"},
		{"DEL a b", ":1\r\n", down, "-UNCERTAIN"},
		{"DEL a b", ":0\r\n", down, down},
		{"FUNCTION LOAD x", "$1\r\nl\r\n", down, "-UNCERTAIN"},
		{"FUNCTION RESTORE x", ok, down, "-UNCERTAIN"},
		{"FUNCTION DELETE l", ok, down, "-UNCERTAIN"},
		{"FUNCTION DELETE l", missing, ok, ok},
		{"FUNCTION DELETE l", missing, missing, missing},
	} {
		_, _, q := twoPartitions(row.line)
		parts := []commands.SpreadPart{{Reply: []byte(row.first)}, {Reply: []byte(row.second)}}
		if got := q.Op.(*commands.Command).Spread.Merge(q.Args, q.Proto, parts); !bytes.HasPrefix(got, []byte(row.want)) {
			t.Errorf("%q: got %q", row, got)
		}
	}
}

func TestTimeoutTellsOverloadFromALostQuorum(t *testing.T) {
	for name, timeOut := range map[string]func(*slotRouter, *[2]noting, *replication.Request){
		"the probe of FLUSHALL": func(r *slotRouter, parts *[2]noting, q *replication.Request) {
			r.Submit([]*replication.Request{q})
			parts[0].got[0].To.Fill(replication.Ran, []byte("+OK\r\n"))
			parts[1].got[0].To.Fill(replication.Uncertain, replication.ReplyUncertain())
		},
		"a queued FLUSHALL": func(r *slotRouter, _ *[2]noting, q *replication.Request) {
			r.table.Load().find(1).pause()
			r.Submit([]*replication.Request{q})
			r.broadcasts.parked[0].parked = time.Time{}
			r.broadcasts.release()
		},
		"a held request": func(r *slotRouter, _ *[2]noting, q *replication.Request) {
			p := r.table.Load().find(1)
			p.pause()
			p.held = append(p.held, q)
			r.giveUp(time.Now().Add(time.Hour))
		},
	} {
		for hasLeader, want := range map[bool]string{true: "-CLUSTERDOWN overloaded", false: "-CLUSTERDOWN The cluster is down"} {
			r, parts, q := twoPartitions("FLUSHALL")
			r.HasLeader = func(id replication.PartitionID) bool { return id == 0 || hasLeader }
			must.OK(t, r.Route(q))
			timeOut(r, parts, q)
			if got := q.To.(*lastReply).text; !strings.HasPrefix(got, want) {
				t.Errorf("%s: %q, want %s", name, got, want)
			}
		}
	}
}
