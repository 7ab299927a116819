package assembly

import (
	"bytes"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// A program cannot tell cold entries from those in memory: it gets the same replies for the same
// syncs and writes, and the node reads little more than it returns.
func TestColdNodeAnswersLikeOneInMemory(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and sends one command at a time")
	compareColdTwins(t, 120, coldCases(t))
}

func TestSortingAColdBacklogReadsItOnce(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race")
	compareColdTwins(t, 16_000, []string{"plain scan XQ.SET s GROUP new ACKWAIT 60000 FAIRBY k"})
}

func TestColdNodeAnswersAtLargeSizes(t *testing.T) {
	suite.Heavy(t, suite.Trials, "takes minutes and 8 GB of memory")
	defer debug.SetGCPercent(debug.SetGCPercent(25)) // suite.Tune would let the heap grow to five times the data
	t.Run("70 MB", func(t *testing.T) { compareColdTwins(t, 70_000, coldCases(t)) })
	t.Run("550 MB", func(t *testing.T) {
		compareColdTwins(t, 550_000, []string{
			"plain DUMP s",
			"plain scan EVAL return#redis.call('XRANGE','s','-','+') 0",
			"plain scan EVAL for\ti=1,850000\tdo\tredis.call('XRANGE','s',i%$N,i%$N)end 0",
		})
	})
}

func TestColdCasesHaveEveryStreamCommand(t *testing.T) {
	table := control.NewTable()
	used := map[string]bool{"millrace|stream": true, "millrace|streamhistory": true} // statistics, which may differ
	for _, line := range coldCases(t) {
		for _, args := range parseColdCase(line).commands {
			used[commandOf(table, args).FullName()] = true
		}
	}
	for _, name := range table.InCategory(commands.CatStream) {
		if !used[name] && table.LookupFull([]byte(name)).Sub == nil {
			t.Errorf("testdata/cold_twin.txt lacks %s", name)
		}
	}
}

func commandOf(table *commands.Table, args []string) *commands.Command {
	return table.Named([][]byte{[]byte(args[0]), []byte(args[1])})
}

func coldCases(t *testing.T) []string {
	text, err := os.ReadFile("testdata/cold_twin.txt")
	must.OK(t, err)
	return slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return line == "" || line[0] == '#' })
}

// coldCase is a line of testdata/cold_twin.txt.
type coldCase struct {
	topic, plain, scan bool
	blocks             int // how many it may load for single entries
	setup, commands    [][]string
}

func parseColdCase(line string) (c coldCase) {
	line, c.topic = strings.CutPrefix(line, "topic ")
	line, c.plain = strings.CutPrefix(line, "plain ")
	line, c.scan = strings.CutPrefix(line, "scan ")
	if setup, rest, ok := strings.Cut(line, " => "); ok {
		c.setup, line = splitCommands(setup), rest
	}
	c.commands = splitCommands(line)
	return c
}

func splitCommands(line string) (all [][]string) {
	for command := range strings.SplitSeq(line, "; ") {
		all = append(all, strings.Split(command, " "))
	}
	return all
}

// modes returns the ways in which the case runs.
func (c coldCase) modes(table *commands.Table) []string {
	writes := func(args []string) bool { return commandOf(table, args).Flags&commands.Write != 0 }
	switch {
	case c.topic || c.plain:
		return []string{"plain"}
	case slices.ContainsFunc(c.commands, writes):
		return []string{"plain", "MULTI", "EVAL"}
	}
	return []string{"plain", "MULTI", "EVAL", "EVAL_RO"}
}

// overhead returns how many bytes the commands may load without returning them.
func (c coldCase) overhead(entries int) int64 {
	const readAhead, bytesPerID = 1 << 20, 100
	bytes := int64(c.blocks*commands.BlockBytes + entries*bytesPerID)
	if slices.Contains(slices.Concat(c.commands...), ">") {
		bytes += readAhead
	}
	return bytes
}

// requests returns the commands for a mode, with the values of their variables.
func (c coldCase) requests(mode string, values map[string]string) (all [][]string) {
	for _, args := range c.commands {
		var request []string
		if strings.HasPrefix(mode, "EVAL") {
			request = []string{mode, "return redis.call(unpack(ARGV))", "1", "s"}
		}
		for _, arg := range args {
			if value, ok := values[arg]; ok {
				arg = value
			}
			request = append(request, arg)
		}
		all = append(all, request)
	}
	if mode == "MULTI" {
		return slices.Concat([][]string{{"MULTI"}}, all, [][]string{{"EXEC"}})
	}
	return all
}

// meteredNode is a node that counts its disk operations.
type meteredNode struct {
	*process
	client               *servertest.Client
	syncs, written, read atomic.Int64
}

func startMetered(t *testing.T, memory string) *meteredNode {
	n, network := new(meteredNode), meshtest.New()
	settings := servertest.Config(servertest.StreamMemory(memory), func(c *config.Config) {
		c.Addr, c.Listener, c.ProtectedMode = "node:1", config.ListenerRedcon, false
		c.StreamNodeMaxEntries = 2 // the last chunk is full: closing it early would change the digest
	})
	n.process = launchWith(t, Outside{FS: vfs.WithFaults(newDisk(), n.count), Listen: network.Listen}, settings, new(servertest.Log)).awaitReady(t)
	conn, err := network.Dial("client:1")(t.Context(), n.addr)
	must.OK(t, err)
	t.Cleanup(func() { conn.Close() })
	n.client = servertest.NewClient(conn)
	return n
}

func (n *meteredNode) count(op vfs.Op) error {
	if strings.Contains(op.Path, "read-bound") {
		return nil // scripts that read cold entries share one write per second, or per 256 log entries
	}
	switch op.Kind {
	case vfs.OpRead:
		n.read.Add(int64(op.N))
	case vfs.OpWrite:
		n.written.Add(int64(op.N))
	case vfs.OpSync, vfs.OpDataSync:
		n.syncs.Add(1)
	}
	return nil
}

// outcome is what commands have returned and cost.
type outcome struct {
	replies              resptest.Frame
	syncs, written, read int64
}

func (n *meteredNode) do(t *testing.T, requests [][]string) (replies resptest.Frame) {
	for _, args := range requests {
		_ = n.client.Send(args) // the read reports a failure
		reply, err := resptest.Read(n.client.R)
		if err != nil {
			t.Errorf("%.40q: %v", args, err)
			break
		}
		reply.Each(func(f *resptest.Frame) {
			if f.Kind == '-' {
				t.Errorf("%.40q: %s", args, f.Text)
			}
		})
		replies.List = append(replies.List, reply)
	}
	return replies
}

// coldTwins are two nodes that get the same commands at the same virtual time.
type coldTwins struct {
	t          *testing.T
	warm, cold *meteredNode
	entries    int
	values     map[string]string
}

func compareColdTwins(t *testing.T, entries int, lines []string) {
	rdb, err := os.ReadFile("../../rdb/testdata/stream.dump")
	must.OK(t, err)
	var ids []string
	for i := range 10 {
		ids = append(ids, fmt.Sprint(1+i*entries/10, "-1"))
	}
	sizes := strings.NewReplacer("$N", fmt.Sprint(entries), "$MID", ids[5], "$IDS", strings.Join(ids, " "))
	table := control.NewTable()
	for _, line := range lines {
		c := parseColdCase(sizes.Replace(line))
		c.blocks = 2
		if c.topic || strings.Contains(line, "$IDS") && !strings.Contains(line, "JUSTID") {
			c.blocks = len(ids)
		}
		for _, mode := range c.modes(table) {
			t.Run(mode+" "+line, func(t *testing.T) {
				servertest.InVirtualTime(t, func(t *testing.T) {
					tw := coldTwins{t, startMetered(t, "all"), startMetered(t, "32mb"), entries, map[string]string{"$RDB": string(rdb)}}
					tw.fill(c.topic)
					tw.prepare(c)
					tw.compare(c, mode)
				})
			})
		}
	}
}

// do runs commands on both nodes, and waits for the work that they start.
func (tw *coldTwins) do(requests ...[]string) (warm, cold outcome) {
	var running sync.WaitGroup
	outcomes := map[*meteredNode]*outcome{tw.warm: &warm, tw.cold: &cold}
	for n, o := range outcomes {
		o.syncs, o.written, o.read = n.syncs.Load(), n.written.Load(), n.read.Load()
		running.Go(func() { o.replies = n.do(tw.t, requests) })
	}
	running.Wait()
	synctest.Wait()
	for n, o := range outcomes {
		o.syncs, o.written, o.read = n.syncs.Load()-o.syncs, n.written.Load()-o.written, n.read.Load()-o.read
	}
	return warm, cold
}

// doEach is like do, but waits after each command. Otherwise chance would decide whether the maintenance that
// one command starts runs before the next command, or shares its sync.
func (tw *coldTwins) doEach(requests [][]string) (warm, cold outcome) {
	for _, args := range requests {
		w, c := tw.do(args)
		warm.add(w)
		cold.add(c)
	}
	return warm, cold
}

func (o *outcome) add(next outcome) {
	o.replies.List = append(o.replies.List, next.replies.List...)
	o.syncs += next.syncs
	o.written += next.written
	o.read += next.read
}

// fill creates s with entries of 1 KB. All are pending in the group old, and new to the group new.
func (tw *coldTwins) fill(topic bool) {
	var requests [][]string
	if topic {
		requests = splitCommands("XQ.TOPIC s SHARDS 4 KEY k")
		for i := range tw.entries {
			requests = append(requests, []string{"XADD", "s", "*", "k", fmt.Sprint(i % 7), "f", servertest.ValueOf(i)})
		}
	} else {
		script := []string{"EVAL", "for i = 1, ARGV[1] do redis.call('XADD', 's', i .. '-1', 'k', i % 7, 'f', ARGV[2 + i % 50]) end", "1", "s", fmt.Sprint(tw.entries)}
		for i := range 50 {
			script = append(script, servertest.ValueOf(i))
		}
		requests = append(requests, script)
	}
	tw.do(requests...)
	tw.do(splitCommands("XGROUP CREATE s new 0; XGROUP CREATE s old 0")...)
	for left := tw.entries; left > 0; left -= 1000 {
		tw.do(strings.Fields("XREADGROUP GROUP old c COUNT 1000 STREAMS s >"))
	}
}

// prepare runs the setup of a case, and moves all entries of one node to its disk.
func (tw *coldTwins) prepare(c coldCase) {
	if c.setup != nil {
		warm, _ := tw.doEach(c.setup)
		tw.values["$REPLY"] = warm.replies.Word(len(c.setup) - 1)
	}
	tw.cold.client.Must(tw.t, "DEBUG PACK ALL")
	synctest.Wait()
	if f := tw.cold.packs(); f.Bytes < int64(tw.entries)*1000 || f.Unwritten > 0 || tw.warm.packs().Count > 0 {
		tw.t.Fatalf("not all entries of exactly one node are cold: %+v", f)
	}
}

func (tw *coldTwins) compare(c coldCase, mode string) {
	t := tw.t
	warm, cold := tw.doEach(c.requests(mode, tw.values))
	replied := wantSameReplies(t, warm, cold)
	t.Logf("%d bytes replied, %d read; %d written, %d in memory", replied, cold.read, cold.written, warm.written)
	const page = 4096 // the logs differ in length, so one write may cross a boundary more
	steps := int64(0)
	if slices.ContainsFunc(slices.Concat(c.commands...), func(arg string) bool { return strings.HasSuffix(arg, "BY") }) {
		steps = 1 + tw.cold.packs().Bytes/60_000 // while clients write, sorting a backlog reads about 60 KB per log entry, so that it never stalls the partition
	}
	if cold.syncs > warm.syncs+steps || cold.written > warm.written+(1+steps)*page {
		t.Errorf("%d syncs and %d bytes written, but %d and %d in memory", cold.syncs, cold.written, warm.syncs, warm.written)
	}
	needed := replied + c.overhead(tw.entries)
	if c.scan {
		needed += tw.cold.packs().Bytes
	}
	if cold.read > 2*needed { // a block begins and ends within frames of the file
		t.Errorf("%d bytes read for %d", cold.read, needed)
	}
	if steps > 0 && cold.read > needed {
		t.Errorf("sorting has read %d bytes for %d", cold.read, needed)
	}
	warm, cold = tw.do([]string{"DEBUG", "DIGEST"})
	wantSameReplies(t, warm, cold)
}

// wantSameReplies returns the size of the replies.
func wantSameReplies(t *testing.T, warm, cold outcome) int64 {
	t.Helper()
	want, got := warm.replies.Append(nil), cold.replies.Append(nil)
	if !bytes.Equal(got, want) {
		at := 0
		for at < min(len(got), len(want)) && got[at] == want[at] {
			at++
		}
		at = max(at-40, 0)
		t.Errorf("from byte %d: %.100q, but in memory %.100q", at, got[at:], want[at:])
	}
	return int64(len(want))
}
