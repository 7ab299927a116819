package assembly

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/server/servertest"
)

// spreadNames returns names of streams that are all in different partitions, of four.
func spreadNames(t *testing.T) []string {
	t.Helper()
	table := routing.NewSlots(4)
	names := make([]string, 4)
	for i, missing := 0, 4; missing > 0; i++ {
		name := fmt.Sprint("stream", i)
		if p := table.OfKey([]byte(name)); names[p] == "" {
			names[p] = name
			missing--
		}
	}
	return names
}

func groupsOn(t *testing.T, c *servertest.Client, names []string) {
	t.Helper()
	for _, name := range names {
		c.Must(t, "XGROUP CREATE "+name+" g 0 MKSTREAM")
	}
}

func sendAll(t *testing.T, c *servertest.Client, commands ...string) {
	t.Helper()
	must.OK(t, c.SendLines(commands...))
}

func wants(t *testing.T, c *servertest.Client, want any) {
	t.Helper()
	if got, err := c.Next(); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v, %v; want %v", got, err, want)
	}
}

// A reader of streams in several partitions waits once. It gets the first entry that comes to any
// of them, and can send its next command.
func TestReaderWaitsInAllPartitions(t *testing.T) {
	p := start(t, newDisk(), servertest.InPartitions(4))
	names := spreadNames(t)
	c, w := dial(t, p), dial(t, p)
	groupsOn(t, c, names)
	all := strings.Join(names, " ")
	for i, name := range names {
		for _, read := range []string{
			"XREAD BLOCK 0 STREAMS " + all + " $ $ $ $",
			"XREADGROUP GROUP g c BLOCK 0 STREAMS " + all + " > > > >",
		} {
			sendAll(t, w, read, "ECHO next")
			p.blocked(t, 1)
			id := fmt.Sprint(i+1, "-1")
			if strings.HasPrefix(read, "XREADGROUP") {
				id = fmt.Sprint(i+1, "-2")
				// The entry that XREAD returned is still new to the group.
				c.Must(t, "XGROUP SETID "+name+" g $")
			} else {
				for _, n := range names {
					c.Must(t, "XGROUP SETID "+n+" g $")
				}
			}
			c.Must(t, "XADD "+name+" "+id+" f v")
			wants(t, w, []any{entries(name, id, "v")})
			wants(t, w, "next")
			c.Must(t, "XGROUP SETID "+name+" g $")
			p.blocked(t, 0)
		}
	}
}

// Many consumers wait in several partitions. Each entry is delivered to one of them, once, and is
// acknowledged in the end.
func TestEntriesOfSeveralPartitionsAreDeliveredOnce(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), servertest.InPartitions(4))
	names := spreadNames(t)
	c := dial(t, p)
	groupsOn(t, c, names)
	const workers, rounds = 8, 40
	got := make(chan string, workers*rounds*len(names))
	for i := range workers {
		w := dial(t, p)
		read := fmt.Sprint("XREADGROUP GROUP g w", i, " COUNT 1 BLOCK 0 STREAMS ", strings.Join(names, " "), " > > > >")
		go func() {
			for w.SendLines(read) == nil {
				v, err := w.Next()
				if err != nil {
					return
				}
				for _, id := range idsOf(v) {
					got <- id
				}
			}
		}()
	}
	want := map[string]bool{}
	for i := range rounds {
		for _, name := range names {
			id := fmt.Sprint(i+1, "-0")
			c.Must(t, "XADD "+name+" "+id+" f v")
			want[name+" "+id] = true
		}
	}
	for len(want) > 0 {
		e := <-got // if an entry is lost, the test runs into its deadline
		if !want[e] {
			t.Fatalf("%s came twice", e)
		}
		delete(want, e)
	}
	p.blocked(t, workers)
	for _, name := range names {
		pending := c.Must(t, "XPENDING "+name+" g").([]any)
		if pending[0] != int64(rounds) {
			t.Errorf("%s: %v pending, want %d", name, pending[0], rounds)
		}
	}
}

// A wait can end in several ways without an entry.
func TestWaitInSeveralPartitionsEnds(t *testing.T) {
	p := start(t, newDisk(), servertest.InPartitions(4))
	names := spreadNames(t)
	c, w := dial(t, p), dial(t, p)
	groupsOn(t, c, names)
	all := strings.Join(names, " ")
	id := w.Must(t, "CLIENT ID")
	for _, read := range []string{"XREAD BLOCK %d STREAMS " + all + " $ $ $ $", "XREADGROUP GROUP g c BLOCK %d STREAMS " + all + " > > > >"} {
		forEver := fmt.Sprintf(read, 0)
		if v := w.Must(t, fmt.Sprintf(read, 20)); v != nil {
			t.Errorf("timeout: %v", v)
		}
		sendAll(t, w, forEver)
		p.blocked(t, 1)
		if v := c.Must(t, fmt.Sprint("CLIENT UNBLOCK ", id)); v != int64(1) {
			t.Errorf("CLIENT UNBLOCK: %v", v)
		}
		wants(t, w, nil)
		sendAll(t, w, forEver)
		p.blocked(t, 1)
		if v := c.Must(t, fmt.Sprint("CLIENT UNBLOCK ", id, " ERROR")); v != int64(1) {
			t.Errorf("CLIENT UNBLOCK ERROR: %v", v)
		}
		wants(t, w, resptest.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK"))
		if v := c.Must(t, fmt.Sprint("CLIENT UNBLOCK ", id)); v != int64(0) {
			t.Errorf("CLIENT UNBLOCK of one that does not wait: %v", v)
		}
		gone := dial(t, p)
		sendAll(t, gone, forEver)
		p.blocked(t, 1)
		gone.Close()
		p.blocked(t, 0)
	}
	sendAll(t, w, "XREADGROUP GROUP g c BLOCK 0 STREAMS "+all+" > > > >")
	p.blocked(t, 1)
	c.Must(t, "XGROUP DESTROY "+names[2]+" g")
	wants(t, w, resptest.Error("NOGROUP No such key '"+names[2]+"' or consumer group 'g' in XREADGROUP with GROUP option"))
	p.blocked(t, 0)
}

// An error of one partition is returned before another partition delivers anything, or creates a
// consumer.
func TestErrorComesBeforeDelivery(t *testing.T) {
	p := start(t, newDisk(), servertest.InPartitions(4))
	names := spreadNames(t)
	c := dial(t, p)
	groupsOn(t, c, names[:3])
	for _, name := range names {
		c.Must(t, "XADD "+name+" 1-1 f v")
	}
	missing := func(name string) resptest.Error {
		return resptest.Error("NOGROUP No such key '" + name + "' or consumer group 'g' in XREADGROUP with GROUP option")
	}
	all := " STREAMS " + strings.Join(names, " ") + " > > > >"
	for _, options := range []string{"", " BLOCK 0", " MAXCOUNT 1", " MAXCOUNT 1 BLOCK 0"} {
		if got := c.Do(t, "XREADGROUP GROUP g c"+options+all); got != missing(names[3]) {
			t.Errorf("%s: %v", options, got)
		}
	}
	for _, name := range names[:3] {
		if got := c.Must(t, "XINFO CONSUMERS "+name+" g"); len(got.([]any)) != 0 {
			t.Errorf("%s has consumers %v", name, got)
		}
	}
	c.Must(t, "XGROUP DESTROY "+names[1]+" g")
	if got := c.Do(t, "XREADGROUP GROUP g c STREAMS "+names[3]+" "+names[0]+" "+names[1]+" > > >"); got != missing(names[3]) {
		t.Errorf("of two errors the reply is %v", got)
	}
	c.Must(t, "XGROUP CREATE "+names[1]+" g 0")
	c.Must(t, "XGROUP CREATE "+names[3]+" g 0")
	if got := c.Must(t, "XREADGROUP GROUP g c MAXCOUNT 3"+all); len(got.([]any)) != 3 {
		t.Errorf("three of four: %v", got)
	}
}

// A reader that waits in several partitions is served by one of them, however many entries come to
// all at the same time. So its limits hold, and no entry is lost or delivered twice.
func TestLimitsHoldForReadersOfSeveralPartitions(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), servertest.InPartitions(4))
	names := spreadNames(t)
	c := dial(t, p)
	groupsOn(t, c, names)
	const workers, rounds = 5, 60
	got := make(chan []string, workers*rounds*len(names))
	for i := range workers {
		w := dial(t, p)
		read := fmt.Sprint("XREADGROUP GROUP g w", i, " MAXCOUNT 1 BLOCK 0 STREAMS ", strings.Join(names, " "), " > > > >")
		go func() {
			for w.SendLines(read) == nil {
				v, err := w.Next()
				if err != nil {
					return
				}
				got <- idsOf(v)
			}
		}()
	}
	missing := map[string]bool{}
	for i := range rounds {
		var pipe []string
		for _, name := range names {
			pipe = append(pipe, fmt.Sprint("XADD ", name, " ", i+1, "-0 f v"))
			missing[fmt.Sprint(name, " ", i+1, "-0")] = true
		}
		c.Exchange(t, pipe...)
	}
	for len(missing) > 0 {
		ids := <-got // if an entry is lost, the test runs into its deadline
		if len(ids) != 1 {
			t.Fatalf("MAXCOUNT 1 brought %v", ids)
		}
		if !missing[ids[0]] {
			t.Fatalf("%s came twice", ids[0])
		}
		delete(missing, ids[0])
	}
	p.blocked(t, workers)
}

// idsOf returns the IDs in a reply of XREADGROUP.
func idsOf(v any) (ids []string) {
	list, _ := v.([]any)
	for _, s := range list {
		s := s.([]any)
		for _, e := range s[1].([]any) {
			ids = append(ids, fmt.Sprint(s[0], " ", e.([]any)[0]))
		}
	}
	return ids
}

// BLPOP with keys in several partitions pops from the first key that has an element. If none has, it waits for all, once.
func TestPopFromSeveralPartitions(t *testing.T) {
	p := start(t, newDisk(), servertest.InPartitions(4))
	names := spreadNames(t)
	c, w := dial(t, p), dial(t, p)
	all := strings.Join(names, " ")
	c.Must(t, "SET "+names[3]+" x")
	for i := 2; i >= 0; i-- {
		c.Must(t, fmt.Sprint("RPUSH ", names[i], " ", i))
	}
	for i, name := range names[:3] {
		sendAll(t, c, "BLPOP "+all+" 0")
		wants(t, c, []any{name, fmt.Sprint(i)})
	}
	sendAll(t, c, "BLPOP "+all+" 0")
	wants(t, c, resptest.Error("WRONGTYPE Operation against a key holding the wrong kind of value"))
	c.Must(t, "DEL "+names[3])
	for i, name := range names {
		for command, want := range map[string]any{
			"BRPOP " + all + " 0":                               []any{name, "v"},
			fmt.Sprint("BLMPOP 0 4 ", all, " LEFT COUNT ", i+1): []any{name, []any{"v"}},
		} {
			sendAll(t, w, command, "ECHO next")
			p.blocked(t, 1)
			c.Must(t, "RPUSH "+name+" v")
			wants(t, w, want)
			wants(t, w, "next")
			p.blocked(t, 0)
		}
	}
	for _, name := range names {
		sendAll(t, w, "BZPOPMIN "+all+" 0")
		p.blocked(t, 1)
		c.Must(t, "ZADD "+name+" 1 m")
		wants(t, w, []any{name, "m", "1"})
	}
	if v := w.Must(t, "BLPOP "+all+" 0.02"); v != nil {
		t.Errorf("timeout: %v", v)
	}
}

// Many workers wait for the same lists, and each element goes to one of them.
func TestElementsOfSeveralPartitionsArePoppedOnce(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), servertest.InPartitions(4))
	names := spreadNames(t)
	const workers, rounds = 8, 40
	got := make(chan string, workers*rounds*len(names))
	for range workers {
		w := dial(t, p)
		go func() {
			for w.SendLines("BLPOP "+strings.Join(names, " ")+" 0") == nil {
				v, err := w.Next()
				if err != nil {
					return
				}
				got <- fmt.Sprint(v)
			}
		}()
	}
	c, want := dial(t, p), map[string]bool{}
	for i := range rounds {
		for _, name := range names {
			c.Must(t, fmt.Sprint("LPUSH ", name, " ", i))
			want[fmt.Sprintf("[%s %d]", name, i)] = true
		}
	}
	for len(want) > 0 {
		e := <-got // if an element is lost, the test runs into its deadline
		if !want[e] {
			t.Fatalf("%s came twice", e)
		}
		delete(want, e)
	}
	p.blocked(t, workers)
}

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
	p := start(t, newDisk(), servertest.InPartitions(4))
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
		must.OK(t, err)
		to := make(mailbox, 1)
		q := &replication.Request{Op: cmd, Kind: replication.Read, Args: args, Keys: new(commands.Keys), Proto: wire.RESP2, To: to}
		must.OK(t, r.Route(q))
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
