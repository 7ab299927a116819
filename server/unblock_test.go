package server

import (
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/routing"
)

// mailbox takes one reply.
type mailbox chan string

func (m mailbox) Fill(_ replication.Outcome, reply []byte) { m <- string(reply) }

// slow is a partition that requests reach late.
type slow struct {
	routing.Partition
	late [][]*replication.Request
}

func (s *slow) Submit(q []*replication.Request) {
	s.late = append(s.late, append([]*replication.Request(nil), q...))
}

func (s *slow) arrive() {
	for _, q := range s.late {
		s.Partition.Submit(q)
	}
}

// CLIENT UNBLOCK may come when the request waits in one partition and has not reached the others
// yet. The client gets a null reply, and stays connected.
func TestUnblockWhileOnlyOnePartitionWaits(t *testing.T) {
	p := start(t, newDisk(), inPartitions(4))
	for _, row := range []struct {
		withError bool
		want      string
	}{{false, "*-1\r\n"}, {true, "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"}} {
		var all []routing.Partition
		var others []*slow
		for i, pt := range p.partitions.All() {
			if i == 1 {
				all = append(all, pt)
				continue
			}
			others = append(others, &slow{Partition: pt})
			all = append(all, others[len(others)-1])
		}
		r := routing.New(routing.Options{Partitions: all})
		var args [][]byte
		for _, a := range strings.Fields("XREAD BLOCK 0 STREAMS " + strings.Join(spreadNames(t), " ") + " $ $ $ $") {
			args = append(args, []byte(a))
		}
		cmd, err := p.outside.Table.Find(args)
		if err != nil {
			t.Fatal(err)
		}
		to := make(mailbox, 1)
		q := &replication.Request{Op: cmd, Kind: replication.Read, Args: args, Keys: new(commands.Keys), Proto: wire.RESP2, To: to}
		if err := r.Route(q); err != nil {
			t.Fatal(err)
		}
		r.Submit([]*replication.Request{q})
		waittest.Until(t, "one part waits", func() bool { return r.Waits(q) })
		done := make(chan bool, 1)
		r.Unblock(q, row.withError, func(ended bool) { done <- ended })
		if !<-done {
			t.Error("nothing waited")
		}
		for _, s := range others {
			s.arrive()
		}
		select {
		case got := <-to:
			if got != row.want {
				t.Errorf("with error %v: the reply is %q", row.withError, got)
			}
		case <-time.After(patience):
			t.Fatal("no reply")
		}
	}
}
