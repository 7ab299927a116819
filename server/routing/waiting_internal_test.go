package routing

import (
	"bytes"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication"
)

// keeper is a partition in which every request waits until the test ends that.
type keeper struct {
	Partition
	requests []*replication.Request
}

func (k *keeper) Submit(q []*replication.Request) { k.requests = append(k.requests, q...) }
func (k *keeper) Waits(*replication.Request) bool { return len(k.requests) > 0 }
func (k *keeper) Cancel(*replication.Request)     { k.end(replication.Dropped, "*-1\r\n") }

func (k *keeper) Unblock(_ *replication.Request, _ bool, done func(bool)) {
	k.end(replication.Ran, "*-1\r\n")
	done(true)
}

func (k *keeper) end(o replication.Outcome, reply string) {
	waiting := k.requests
	k.requests = nil
	for _, q := range waiting {
		q.To.Fill(o, []byte(reply))
	}
}

type counted int

func (c *counted) Fill(replication.Outcome, []byte) { *c++ }

// A request that has waited in several partitions is forgotten, however its wait ends: one that is spread, and one in rounds.
func TestNoWaitingRequestIsKept(t *testing.T) {
	for _, command := range []string{"XREAD BLOCK 0 STREAMS a b c $ $ $", "XREADGROUP GROUP g w BLOCK 0 STREAMS a b c > > >"} {
		for name, end := range map[string]func(Router, *replication.Request){
			"the client is gone": func(r Router, q *replication.Request) { r.Cancel(q) },
			"CLIENT UNBLOCK":     func(r Router, q *replication.Request) { r.Unblock(q, false, func(bool) {}) },
			"an error":           func(Router, *replication.Request) {},
		} {
			t.Run(strings.Fields(command)[0]+", "+name, func(t *testing.T) { forgets(t, command, end) })
		}
	}
}

func forgets(t *testing.T, command string, end func(Router, *replication.Request)) {
	var all []*keeper
	var o Options
	for range 4 {
		all = append(all, new(keeper))
		o.Partitions = append(o.Partitions, all[len(all)-1])
	}
	r := newSlotRouter(o)
	args := bytes.Fields([]byte(command))
	cmd, err := control.NewTable().Find(args)
	must.OK(t, err)
	var replies counted
	q := &replication.Request{Op: cmd, Kind: replication.Read, Args: args, Keys: new(commands.Keys), To: &replies}
	must.OK(t, r.Route(q))
	r.Submit([]*replication.Request{q})
	if n := r.Surplus(); n == 0 {
		t.Error("it does not wait in several partitions")
	}
	end(r, q)
	for range 2 { // after errors of several partitions there is a second round, which finds the first one
		for _, k := range all {
			k.end(replication.Ran, "-ERR no\r\n")
		}
	}
	if replies != 1 || len(r.waiting.all) != 0 {
		t.Errorf("%d replies, and %d requests are still known", replies, len(r.waiting.all))
	}
}
