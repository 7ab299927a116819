package assembly

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// wantSharedRounds checks that a pipeline of 100 units takes few entries of the logs on a node.
func wantSharedRounds(t *testing.T, c *servertest.Client, on *process, unit string) {
	t.Helper()
	began := on.applied()
	replies := c.Exchange(t, slices.Repeat(servertest.LinesOf(unit), pipelineUnits)...)
	if err := firstError(replies); err != nil {
		t.Errorf("%s: %v", unit, err)
	}
	if rounds := on.applied() - began; rounds > maxRounds {
		t.Errorf("%s took %d log entries, want at most %d", unit, rounds, maxRounds)
	}
}

var (
	unitsWithoutBlock = []string{
		"MULTI; XADD s * f v; HSET {s}h f v; EXEC",
		"XREADGROUP GROUP g c COUNT 1 STREAMS s >; MULTI; XACK s g 1-1; XADD s * f v; EXEC",
		"XADD s * f v; WAIT 0 0",
		"XADD s * f v; DBSIZE",
	}
	unitWithBlock = "XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS s >; XACK s g 1-1"
)

func TestPipelineSharesItsRounds(t *testing.T) {
	for name, row := range map[string]struct {
		nodes, partitions int
		setup             string
	}{
		"standalone":       {1, 1, "PING"},
		"cluster":          {3, 1, "PING"},
		"eight partitions": {3, 8, "PING"},
		"topic":            {3, 1, "XQ.TOPIC s SHARDS 4"},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) {
				cluster := newClockCluster(t, row.nodes)
				cluster.configure = func(c *config.Config) { c.Partitions = row.partitions }
				cluster.start()
				cluster.nodes[0].Must(t, row.setup)
				cluster.nodes[0].Must(t, "XGROUP CREATE s g 0 MKSTREAM")
				for _, n := range cluster.nodes {
					n.Must(t, "XLEN s") // the node looks up the topic
					for _, unit := range append(unitsWithoutBlock, unitWithBlock) {
						wantSharedRounds(t, n.Client, n.process, unit)
					}
				}
			})
		})
	}
}

func TestPipelineLargerThanTheReadBufferIsNotCutInATransaction(t *testing.T) {
	p := start(t, newDisk())
	wantSharedRounds(t, dial(t, p), p, "MULTI; XADD s * f "+strings.Repeat("v", 500)+"; INCR n; EXEC")
}

func TestForwardedPipelineSharesItsRoundsAndStopsAtABlockedCommand(t *testing.T) {
	t.Parallel()
	tr := apart(t)
	for i := range tr.nodes {
		c, other := tr.dial(i), tr.dial((i+1)%3)
		for _, key := range []string{"a", "b"} {
			c.Must(t, "DEL "+key+" {"+key+"}after")
			unit := strings.ReplaceAll("MULTI; RPUSH K x; EXEC; LLEN K; BLPOP K 0", "K", key)
			c.WantReplies(t, unit+"; "+unit, fmt.Sprintf("[OK QUEUED [1] 1 [%s x] OK QUEUED [1] 1 [%[1]s x]]", key))
			must.OK(t, c.SendLines("MULTI", "SET {"+key+"}after 1", "EXEC", "BLPOP "+key+" 0", "INCR {"+key+"}after"))
			c.Replies(t, 3)
			tr.nodes[i].blocked(t, 1)
			other.WantReplies(t, "GET {"+key+"}after; RPUSH "+key+" y", "[1 1]")
			wantReply(t, c.Replies(t, 2), "[["+key+" y] 2]")
		}
	}
}

func TestFilteredReadInAPipelineFindsADistantEntry(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it checks sizes, with one client at a time")
	const entries, read = 140_000, "XREADGROUP GROUP g c STREAMS s >"
	for _, create := range []string{"PING", "XQ.TOPIC s SHARDS 1"} {
		must.OK(t, live(t, newDisk(), nil, func(c *servertest.Client) {
			c.Exchange(t, create, "XGROUP CREATE s g 0 MKSTREAM", "XQ.SET s GROUP g FILTER f wanted")
			for range entries / 1000 {
				c.Exchange(t, slices.Repeat([]string{"XADD s * f v"}, 1000)...)
			}
			c.Must(t, "XGROUP SETID s g 0")
			replies := c.Exchange(t, servertest.LinesOf("MULTI; XADD s * f wanted; EXEC; "+read+"; XADD s * f v")...)
			if !strings.Contains(fmt.Sprint(replies[3]), "wanted") {
				t.Errorf("%s: got %v, want the entry", create, replies[3])
			}
			wantReply(t, c.Must(t, "XLEN s"), fmt.Sprint(entries+2))

			replies = c.Exchange(t, "XGROUP SETID s g 0", read, "XADD s * f wanted later 1", read, "XTRIM s MAXLEN 0")[1:]
			first, second := fmt.Sprint(replies[0]), fmt.Sprint(replies[2])
			if !strings.Contains(first, "wanted") || strings.Contains(first, "later") || !strings.Contains(second, "later") {
				t.Errorf("%s: a command has overtaken the read: %v", create, replies)
			}
		}))
	}
}

func TestFilteredReadsShareTheirRounds(t *testing.T) {
	p := start(t, newDisk())
	c := dial(t, p)
	c.Exchange(t, "XGROUP CREATE s g 0 MKSTREAM", "XQ.SET s GROUP g FILTER f wanted")
	c.Exchange(t, slices.Repeat([]string{"XADD s * f v", "XADD s * f wanted"}, 2*pipelineUnits)...)
	wantSharedRounds(t, c, p, "XREADGROUP GROUP g c COUNT 1 STREAMS s >")
	wantSharedRounds(t, c, p, "XREADGROUP GROUP g c COUNT 1 STREAMS s >; XACK s g 1-1; INCR n")
}

func TestNothingRunsBeforeABlockedCommandIsAnswered(t *testing.T) {
	for blocks, feeds := range map[string]string{
		"BLPOP k 0":                                "RPUSH k x",
		"BLMOVE k to LEFT LEFT 0":                  "RPUSH k x",
		"BZPOPMIN k 0":                             "ZADD k 1 x",
		"XREAD BLOCK 0 STREAMS s $":                "XADD s * f v",
		"XREADGROUP GROUP g c BLOCK 0 STREAMS s >": "XADD s * f v",
		"XREADGROUP GROUP g c BLOCK 0 STREAMS t >": "XADD t * f v",
	} {
		t.Run(blocks, func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) {
				cluster := newClockCluster(t, 3)
				cluster.configure = onePartition
				cluster.start()
				n, other := cluster.nodes[1], cluster.nodes[2]
				other.Exchange(t, "XGROUP CREATE s g 0 MKSTREAM", "XQ.TOPIC t SHARDS 2", "XGROUP CREATE t g 0")
				for round := range 2 { // the node knows the topic only in the second
					must.OK(t, n.SendLines("MULTI", "INCR n", "EXEC", blocks, "INCR n", "MULTI", "INCR n", "EXEC"))
					wantReply(t, n.Replies(t, 3)[2], fmt.Sprint([]int{3*round + 1}))
					n.blocked(t, 1)
					other.WantReplies(t, "GET n", fmt.Sprint([]int{3*round + 1}))
					other.Must(t, feeds)
					wantReply(t, n.Replies(t, 5)[1:], fmt.Sprintf("[%d OK QUEUED [%d]]", 3*round+2, 3*round+3))
				}
				state := fmt.Sprint(n.Exchange(t, "GET n", "DEBUG DIGEST"))
				for _, replica := range cluster.nodes {
					replica.WantReplies(t, "GET n; DEBUG DIGEST", state)
				}
				cluster.crash()
				cluster.start()
				cluster.nodes[0].WantReplies(t, "GET n", "[6]")
			})
		})
	}
}

func TestCommandsAfterABlockedOneAreCheckedAndCountedWhenTheyRun(t *testing.T) {
	p := start(t, newDisk())
	c, admin := dial(t, p), dial(t, p)
	admin.Must(t, "ACL SETUSER ann on >pw ~* +@all")
	c.Exchange(t, "AUTH ann pw", "CLIENT SETNAME worker", "RPUSH l a")
	must.OK(t, c.SendLines("BLPOP l 0", "BLPOP l 0", "INCR n", "CLIENT SETNAME other"))
	p.blocked(t, 1)
	if list := fmt.Sprint(admin.Must(t, "CLIENT LIST")); !strings.Contains(list, "name=worker") || !strings.Contains(list, "cmd=blpop") {
		t.Errorf("CLIENT LIST does not show the blocked worker:\n%s", list)
	}
	if info := fmt.Sprint(admin.Must(t, "INFO commandstats")); !strings.Contains(info, "blpop:calls=2,") || strings.Contains(info, "incr:") {
		t.Errorf("want two calls of BLPOP and none of INCR:\n%s", info)
	}
	admin.Exchange(t, "ACL SETUSER ann -incr", "RPUSH l b")
	wantReply(t, c.Replies(t, 4), "[[l a] [l b] NOPERM User ann has no permissions to run the 'incr' command OK]")
}

// blockOn sends each command on a connection of its own, and waits until it blocks.
func blockOn(t *testing.T, p *process, commands ...string) (waiters []*servertest.Client) {
	for i, command := range commands {
		waiters = append(waiters, dial(t, p))
		must.OK(t, waiters[i].SendLines(command))
		p.blocked(t, i+1)
	}
	return waiters
}

func TestBlockedClientIsServedBeforeALaterCommandOfThePipeline(t *testing.T) {
	const push, add = "MULTI; RPUSH l a; EXEC; ", "MULTI; XADD s MAXLEN 1 1-1 f v; EXEC; "
	const readGroup, first = "XREADGROUP GROUP g w BLOCK 0 STREAMS s >", "[[s [[1-1 [f v]]]]]"
	const noGroup = "NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option"
	p := start(t, newDisk(), servertest.InPartitions(3))
	c := dial(t, p)
	for _, row := range []struct{ blocked, pipeline, replies, served string }{
		{"BLPOP l 0", push + "LPOP l", "[1] <nil>", "[l a]"},
		{"BLPOP l 0", push + "LPUSH l b; LLEN l", "[1] 1 1", "[l a]"},
		{"BLPOP l 0", push + "EXPIRE l 0", "[1] 0", "[l a]"},
		{"BLPOP l 0", push + "EVAL return(redis.call('lpop',KEYS[1])) 1 l", "[1] <nil>", "[l a]"},
		{"BLPOP l 0; BLPOP l 0", push + "RPUSH l b; RPUSH l c; BLPOP l 0", "[1] 1 1 [l c]", "[l a] [l b]"},
		{"BLPOP l 0", "MULTI; EVAL return(redis.call('rpush',KEYS[1],'a')) 1 l; EXEC; LPOP l", "[1] <nil>", "[l a]"},
		{"BLPOP l 0", push + "EVAL return(redis.call('lpop','l')) 1 {l}full", "[1] <nil>", "[l a]"},
		{"BLPOP l 0", "MULTI; EVAL return(redis.call('rpush','l','a')) 1 {l}full; EXEC; LPOP l", "[1] <nil>", "[l a]"},
		{"BLPOP l 0", "MULTI; RENAME {l}full l; EXEC; LPOP l", "[OK] <nil>", "[l a]"},
		{"BLPOP l 0", "MULTI; COPY {l}full l; EXEC; LPOP l", "[1] <nil>", "[l a]"},
		{"BLMOVE l {l}to LEFT LEFT 0; BLPOP {l}to 0", push + "LPOP {l}to", "[1] <nil>", "a [{l}to a]"},
		{readGroup, "MULTI; DEL s; EXEC; XGROUP CREATE s g 0 MKSTREAM", "[1] OK", noGroup},
		{readGroup, add + "XREADGROUP GROUP g c STREAMS s >", "[1-1] <nil>", first},
		{readGroup, add + "XADD s MAXLEN 1 2-1 f v", "[1-1] 2-1", first},
		{"XREAD BLOCK 0 STREAMS s $", add + "DEL s", "[1-1] 1", first},
	} {
		c.Exchange(t, "DEL l s {l}full", "RPUSH {l}full a", "XGROUP CREATE s g 0 MKSTREAM")
		waiters := blockOn(t, p, servertest.LinesOf(row.blocked)...)
		c.WantReplies(t, row.pipeline, "[OK QUEUED "+row.replies+"]")
		var served []any
		for _, w := range waiters {
			served = append(served, next(t, w))
		}
		wantReply(t, served, "["+row.served+"]")
	}
}

func TestPipelineThatWakesClientsSharesItsSyncsAndReplaysAlike(t *testing.T) {
	disk := newDisk()
	p := start(t, disk)
	c := dial(t, p)
	c.Must(t, "XGROUP CREATE s g 0 MKSTREAM")
	for unit, blocked := range map[string]string{
		"MULTI; SADD queues l; LPUSH l x; EXEC; LLEN l":          "BRPOP l 0",
		"MULTI; XADD s MAXLEN ~ 9000 * f v; EXPIRE s 9000; EXEC": "XREADGROUP GROUP g w BLOCK 0 STREAMS s >",
		"MULTI; XADD t * f v; XTRIM t MAXLEN 9000; EXEC":         "XREAD BLOCK 0 STREAMS t $",
	} {
		blockOn(t, p, slices.Repeat([]string{blocked}, 20)...)
		wantSharedRounds(t, c, p, unit)
		p.blocked(t, 0)
	}
	waiters := blockOn(t, p, "BLPOP a 0", "BLPOP b 0", "BLPOP c 0")
	must.OK(t, c.SendLines(servertest.LinesOf("MULTI; RPUSH a 1; EXEC; BLPOP a 0; RPUSH b 2; RPUSH c 3; INCR n")...))
	wantReply(t, next(t, waiters[0]), "[a 1]")
	p.blocked(t, 3)
	dial(t, p).WantReplies(t, "GET n; RPUSH a 4", "[<nil> 1]")
	wantReply(t, c.Replies(t, 7), "[OK QUEUED [1] [a 4] 1 1 1]")
	wantReply(t, []any{next(t, waiters[1]), next(t, waiters[2])}, "[[b 2] [c 3]]")
	hash, _ := p.hash()
	sameAfterReplay(t, disk, hash)
}

func TestWholePipelineOfALostClientRuns(t *testing.T) {
	dir, err := os.MkdirTemp("", "lost") // the path of a Unix socket must be short
	must.OK(t, err)
	defer os.RemoveAll(dir)
	for _, listener := range []config.Listener{config.ListenerAuto, config.ListenerRedcon} {
		socket := filepath.Join(dir, string(listener))
		p := start(t, newDisk(), func(c *config.Config) { c.Listener, c.UnixSocket = listener, socket })
		conn, err := net.Dial("unix", socket) // the server has all input once the write returns
		must.OK(t, err)
		must.OK(t, servertest.NewClient(conn).SendLines(slices.Repeat(servertest.LinesOf("MULTI; INCR a; EXEC; INCR b"), 1000)...))
		must.OK(t, conn.Close())
		c := dial(t, p)
		waittest.Until(t, "all commands have run", func() bool { return fmt.Sprint(c.Must(t, "MGET a b")) == "[1000 1000]" })
	}
}

func TestWritesAfterTheBlockedCommandOfALostClientDoNotRun(t *testing.T) {
	const notRun = "ERR command not run: the connection was closed while an earlier command was blocked"
	const aborted = "EXECABORT Transaction discarded because of previous errors."
	for _, listener := range []config.Listener{config.ListenerAuto, config.ListenerRedcon} {
		p := start(t, newDisk(), onePartition, func(c *config.Config) { c.Listener = listener })
		admin := dial(t, p)
		admin.Exchange(t, "XGROUP CREATE s g 0 MKSTREAM", "XADD q 1-1 f v", "XGROUP CREATE q g 0", "XQ.SET q GROUP g ACKWAIT 9000", "SET n 0")
		for _, blocks := range []string{"BLPOP l 0", "BLMOVE l m LEFT LEFT 0", "XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "XQ.JOB q g 1-1 BLOCK 0"} {
			c := blockOn(t, p, blocks)[0]
			must.OK(t, c.SendLines(servertest.LinesOf("GET n; INCR n; MULTI; INCR n; EXEC; PUBLISH done 1")...))
			must.OK(t, c.Conn.Conn.(*net.TCPConn).CloseWrite())
			wantReply(t, c.Replies(t, 7), fmt.Sprintf("[<nil> 0 %s OK %[1]s %s %[1]s]", notRun, aborted))

			c = blockOn(t, p, blocks)[0]
			must.OK(t, c.SendLines("INCR n"))
			must.OK(t, c.Close())
			waittest.Until(t, "the connection is closed", func() bool { return p.front.Clients() == 1 })
			admin.WantReplies(t, "GET n", "[0]")
		}
	}
}

func TestConnectionClosesAfterAPipelineWithColdReads(t *testing.T) {
	c := dial(t, start(t, newDisk(), onePartition))
	servertest.AddEntries(t, c, "s", 1, 2000)
	c.Exchange(t, "DEBUG PACK", "SAVE")
	var lines []string
	for i := range pipelineUnits {
		lines = append(lines, "MULTI", "INCR n", "EXEC", fmt.Sprintf("XRANGE s %d + COUNT 1", 20*i))
	}
	must.OK(t, firstError(c.Exchange(t, append(lines, "QUIT")...)))
	if _, err := c.Next(); err != io.EOF {
		t.Errorf("got %v after QUIT, want the end of the connection", err)
	}
}

func TestTransactionOnAnUnknownTopicIsNotOvertaken(t *testing.T) {
	for pipeline, want := range map[string]string{
		"MULTI; XADD t * f v; SET k first; EXEC; SET k second; GET k": "[OK second]",
		"MULTI; XLEN t; GET k; EXEC; SET k second; PING":              "[OK PONG]",
	} {
		servertest.InVirtualTime(t, func(t *testing.T) {
			cluster := newClockCluster(t, 3)
			cluster.configure = onePartition
			cluster.start()
			cluster.nodes[0].Must(t, "XQ.TOPIC t SHARDS 1")
			replies := cluster.nodes[1].Exchange(t, servertest.LinesOf(pipeline)...)
			if err := firstError(replies); err != nil || strings.Contains(fmt.Sprint(replies[3]), "second") {
				t.Errorf("%s: got %v", pipeline, replies)
			}
			wantReply(t, replies[4:], want)
		})
	}
}

func TestCommandForAnotherPartitionWaitsForATransaction(t *testing.T) {
	p := start(t, newDisk(), servertest.InPartitions(2))
	c, other := dial(t, p), dial(t, p)
	must.OK(t, c.SendLines("MULTI", "SET a 1", "EXEC", "BLPOP {a}l 0", "SET b 1"))
	p.blocked(t, 1)
	other.WantReplies(t, "GET a; GET b; RPUSH {a}l x", "[1 <nil> 1]")
	wantReply(t, c.Replies(t, 5), "[OK QUEUED [OK] [{a}l x] OK]")
}

func TestErrorInAPipelineAffectsOnlyItsOwnUnit(t *testing.T) {
	c := dial(t, start(t, newDisk(), servertest.InPartitions(2)))
	const tx, done = "MULTI; INCR a; EXEC; ", "OK QUEUED"
	for unit, want := range map[string]string{
		"MULTI; SELECT 1; INCR; EXEC": "EXECABORT",
		"MULTI; INCR a; INCR b; EXEC": "CROSSSLOT",
		"MULTI; LPUSH a x; EXEC":      "WRONGTYPE",
		"LPUSH a x":                   "WRONGTYPE",
		"BLPOP a 0":                   "WRONGTYPE",
		"EXEC":                        "ERR EXEC without MULTI",
	} {
		c.Must(t, "DEL a")
		got := fmt.Sprint(c.Exchange(t, servertest.LinesOf(tx+tx+unit+"; "+tx+"GET a")...))
		if !strings.HasPrefix(got, "["+done+" [1] "+done+" [2] ") || !strings.Contains(got, want) || !strings.HasSuffix(got, done+" [3] 3]") {
			t.Errorf("%s: got %s, want %s between the counts 2 and 3", unit, got, want)
		}
	}
}

func TestPipelineIsAnsweredUpToTheEndOfItsInput(t *testing.T) {
	for rest, want := range map[string]string{"": "", "*x\r\n": "ERR Protocol error: invalid multibulk length"} {
		for _, listener := range []config.Listener{config.ListenerAuto, config.ListenerRedcon} {
			c := dial(t, start(t, newDisk(), func(c *config.Config) { c.Listener = listener }))
			_, err := c.Write([]byte("MULTI\r\nRPUSH l a\r\nEXEC\r\nBLPOP l 0\r\nINCR n\r\n" + rest))
			must.OK(t, err)
			must.OK(t, c.Conn.Conn.(*net.TCPConn).CloseWrite())
			wantReply(t, c.Replies(t, 5), "[OK QUEUED [1] [l a] 1]")
			if reply, _ := c.Next(); reply != nil && fmt.Sprint(reply) != want || reply == nil && want != "" {
				t.Errorf("%s: got %v after the replies, want %q", listener, reply, want)
			}
		}
	}
}

func TestLongReadInAPipelineSeesOnlyEarlierWrites(t *testing.T) {
	c := dial(t, start(t, newDisk()))
	servertest.AddEntries(t, c, "s", 1, 5000)
	value := strings.Repeat("v", 2<<20)
	c.Must(t, "XADD s 6000-1 f "+value)
	replies := c.Exchange(t, servertest.LinesOf("MULTI; XADD s 7000-1 f v; EXEC; XRANGE s - +; XREAD BLOCK 0 STREAMS s 5999; DEL s; XLEN s")...)
	if n := len(replies[3].([]any)); n != 5002 {
		t.Errorf("XRANGE returned %d entries, want 5002", n)
	}
	if got, want := fmt.Sprint(replies[4:]), "[[[s [[6000-1 [f "+value+"]] [7000-1 [f v]]]]] 1 0]"; got != want {
		t.Errorf("got %d bytes for XREAD, DEL and XLEN, want %d", len(got), len(want))
	}
}

func TestInvalidationFollowsTheReplyOfAPipelinedRead(t *testing.T) {
	c := dial(t, start(t, newDisk()))
	c.Exchange(t, "HELLO 3", "CLIENT TRACKING ON OPTIN", "MSET a 1 b 1")
	pipeline := "MULTI; GET b; EXEC; CLIENT CACHING YES; MULTI; GET a; EXEC; GET b; SET b 2; SET a 2"
	must.OK(t, c.SendLines(servertest.LinesOf(pipeline)...))
	wantReply(t, c.Replies(t, 11), "[OK QUEUED [1] OK OK QUEUED [1] [invalidate [a]] 1 OK OK]")
}

func TestPauseHoldsTheWritesOfAPipeline(t *testing.T) {
	p := start(t, newDisk())
	c, admin := dial(t, p), dial(t, p)
	admin.Must(t, "CLIENT PAUSE 600000 WRITE")
	must.OK(t, c.SendLines(servertest.LinesOf("DBSIZE; MULTI; GET a; EXEC; GET a; SET a 1")...))
	waittest.Until(t, "the write is postponed", func() bool { return p.front.Postponed() == 1 })
	admin.WantReplies(t, "GET a; CLIENT UNPAUSE", "[<nil> OK]")
	wantReply(t, c.Replies(t, 6), "[0 OK QUEUED [<nil>] <nil> OK]")
}

func TestBlockingCommandThatFindsDataRunsAfterAHalfClose(t *testing.T) {
	p := start(t, newDisk(), servertest.InPartitions(4))
	admin := dial(t, p)
	admin.Exchange(t, "XQ.TOPIC t SHARDS 8", "XGROUP CREATE t g 0", "XGROUP CREATE a g 0 MKSTREAM", "XGROUP CREATE b g 0 MKSTREAM")
	for _, row := range []struct{ feeds, blocks string }{
		{"RPUSH bulk found", "BLPOP high normal low bulk 0"},
		{"ZADD bulk 1 found", "BZPOPMIN high normal low bulk 0"},
		{"XADD b * f found", "XREADGROUP GROUP g c BLOCK 0 STREAMS a b > >"},
		{"XADD b * f found", "XREAD BLOCK 0 STREAMS none b 0 0"},
		{"XADD t * f found", "XREADGROUP GROUP g c BLOCK 0 STREAMS t >"},
		{"XADD t * f found", "XREAD BLOCK 0 STREAMS t 0"},
	} {
		for round := range 20 { // the end of the input races with the command
			admin.Exchange(t, "DEL n", "XTRIM t MAXLEN 0", row.feeds)
			c := dial(t, p)
			must.OK(t, c.SendLines(row.blocks, "INCR n"))
			must.OK(t, c.Conn.Conn.(*net.TCPConn).CloseWrite())
			found, _ := c.Next()
			count, err := c.Next()
			if !strings.Contains(fmt.Sprint(found), "found") || count != int64(1) {
				t.Errorf("%s, round %d: got %v and %v, %v", row.blocks, round, found, count, err)
				break
			}
			must.OK(t, c.Close())
		}
		admin.Must(t, "DEL bulk")
	}
}

// wantServedBetween checks that a client of the node p gets an entry that the writer's next command removes.
func wantServedBetween(t *testing.T, p *process, reader, writer *servertest.Client) {
	t.Helper()
	for _, removes := range []string{
		"DEL s", "XDEL s 1-1", "XTRIM s MAXLEN 0", "XADD s MAXLEN 1 2-1 f other", "RENAME s {s}moved", "EXPIRE s 0", "SET s text",
		"EVAL return(redis.call('del','s')) 0",
	} {
		reader.Must(t, "DEL s")
		must.OK(t, reader.SendLines("XREAD BLOCK 0 STREAMS s $"))
		p.blocked(t, 1)
		must.OK(t, firstError(writer.Exchange(t, "XADD s 1-1 f v", removes)))
		if got := fmt.Sprint(next(t, reader)); got != "[[s [[1-1 [f v]]]]]" {
			t.Errorf("%s: the blocked client got %s", removes, got)
		}
	}
	writer.Must(t, "DEL s")
}

func TestBlockedReadIsServedBetweenPlainCommands(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		cluster := newClockCluster(t, 3)
		cluster.configure = onePartition
		cluster.start()
		for i, n := range cluster.nodes {
			wantServedBetween(t, n.process, n.Client, cluster.nodes[(i+1)%3].Client)
		}
	})
	p := start(t, newDisk(), onePartition)
	c, large := dial(t, p), strings.Repeat("v", 2<<20)
	wantServedBetween(t, p, dial(t, p), c)
	c.Must(t, "SET value "+large)
	waiter := blockOn(t, p, "XREAD BLOCK 0 STREAMS {value}s $")[0]
	must.OK(t, firstError(c.Exchange(t, "EVAL return(redis.call('xadd',KEYS[1],'*','f',redis.call('get','value'))) 1 {value}s", "DEL {value}s")))
	if got := fmt.Sprint(next(t, waiter)); !strings.Contains(got, large) {
		t.Errorf("the blocked client got %.50s", got)
	}
	blockOn(t, p, slices.Repeat([]string{"XREAD BLOCK 0 STREAMS s $"}, 20)...)
	wantSharedRounds(t, c, p, "EVAL return(redis.call('xadd',KEYS[1],'*','f','v')) 1 s")
}

// wantWaiterServedFirst checks that plain commands do not take the data of a client on the same node.
func wantWaiterServedFirst(t *testing.T, p *process, waiter, c *servertest.Client) {
	t.Helper()
	const readGroup, entry = "XREADGROUP GROUP g w BLOCK 0 STREAMS {k}s >", "[[{k}s [[1-1 [f v]]]]]"
	const noGroup = "NOGROUP No such key '{k}s' or consumer group 'g' in XREADGROUP with GROUP option"
	for _, row := range []struct{ blocked, pipeline, served string }{
		{"BLPOP k 0", "RPUSH k a; DEL k", "[k a]"},
		{"BLPOP k 0", "RENAME {k}list k; LPOP k", "[k a]"},
		{"BLPOP k 0", "COPY {k}list k; DEL k", "[k a]"},
		{"BLPOP k 0", "LMOVE {k}list k LEFT LEFT; LPOP k", "[k a]"},
		{"BLPOP k 0", "SORT {k}list ALPHA STORE k; LPOP k", "[k a]"},
		{"BLPOP k 0", "SELECT 1; RPUSH k a; MOVE k 0; SELECT 0; LPOP k", "[k a]"},
		{"BLPOP k 0", "EVAL return(redis.call('rpush',KEYS[1],'a')) 1 k; LPOP k", "[k a]"},
		{"BLPOP k 0", "EVAL return(redis.call('rpush','k','a')) 1 {k}list; MULTI; DEL k; EXEC", "[k a]"},
		{"BZPOPMIN k 0", "ZUNIONSTORE k 1 {k}set; DEL k", "[k a 1]"},
		{"BZPOPMIN k 0", "ZINCRBY k 1 a; ZREM k a", "[k a 1]"},
		{readGroup, "XADD {k}s 1-1 f v; XDEL {k}s 1-1", entry},
		{readGroup, "DEL {k}s; XGROUP CREATE {k}s g 0 MKSTREAM", noGroup},
		{readGroup, "XGROUP DESTROY {k}s g; XGROUP CREATE {k}s g 0", noGroup},
	} {
		c.Exchange(t, "DEL k {k}s {k}list", "RPUSH {k}list a", "ZADD {k}set 1 a", "XGROUP CREATE {k}s g 0 MKSTREAM")
		must.OK(t, waiter.SendLines(row.blocked))
		p.blocked(t, 1)
		must.OK(t, firstError(c.Exchange(t, servertest.LinesOf(row.pipeline)...)))
		c.Exchange(t, "RPUSH k too-late", "DEL k", "ZADD k 1 too-late", "XADD {k}s 2-1 too late")
		if got := fmt.Sprint(next(t, waiter)); got != row.served {
			t.Errorf("%s: the blocked client got %s, want %s", row.pipeline, got, row.served)
		}
	}
}

func TestPlainPipelineDoesNotOvertakeABlockedClient(t *testing.T) {
	p := start(t, newDisk(), servertest.InPartitions(3))
	c := dial(t, p)
	wantWaiterServedFirst(t, p, dial(t, p), c)
	c.Must(t, "DEL k")
	blockOn(t, p, slices.Repeat([]string{"BZPOPMIN k 0"}, 50)...)
	wantSharedRounds(t, c, p, "EVAL return(redis.call('zadd',KEYS[1],0,'marker')) 1 k")
}

// These writes may add nothing, so only the first wakes a client in its log entry.
func TestPlainPipelineDoesNotOvertakeASecondBlockedClient(t *testing.T) {
	const readGroup = "XREADGROUP GROUP g w COUNT 1 BLOCK 0 STREAMS k >"
	for _, row := range []struct{ blocked, pipeline, served string }{
		{readGroup, "XADD k 1-1 f v; XADD k 1-2 f v; XREADGROUP GROUP g c STREAMS k >", "[[k [[1-2 [f v]]]]]"},
		{readGroup, "XADD k 1-1 f v; XADD k 1-2 f v; MULTI; XDEL k 1-2; EXEC", "[[k [[1-2 [f v]]]]]"},
		{"BZPOPMIN z 0", "ZINCRBY z 1 a; ZINCRBY z 2 b; ZPOPMIN z", "[z b 2]"},
		{readGroup, "XADD k 9999999999999-1 f v; XADD k * f v; XREADGROUP GROUP g c STREAMS k >", "[[k [[9999999999999-2 [f v]]]]]"},
	} {
		p := start(t, newDisk(), onePartition)
		admin := dial(t, p)
		admin.Must(t, "XGROUP CREATE k g 0 MKSTREAM")
		waiters := blockOn(t, p, row.blocked, row.blocked)
		must.OK(t, firstError(dial(t, p).Exchange(t, servertest.LinesOf(row.pipeline)...)))
		admin.Exchange(t, "ZADD z 9 too-late", "XADD k * too late")
		if got := fmt.Sprint(next(t, waiters[1])); got != row.served {
			t.Errorf("%s: the second client got %s, want %s", row.pipeline, got, row.served)
		}
	}
}

// Each pipeline serves the first clients after a log entry, and then adds an element for the last one.
func TestPipelineDoesNotOvertakeTheClientAfterThoseThatAreBeingServed(t *testing.T) {
	const pushTwo = "EVAL redis.call('rpush',KEYS[1],'a','b') 1 k"
	servertest.InVirtualTime(t, func(t *testing.T) {
		cluster := newClockCluster(t, 3)
		cluster.configure = onePartition
		cluster.start()
		for _, row := range []struct {
			first  string
			served int
		}{
			{"RENAME one k", 1},
			{"RENAME one k; LPOP k", 1},
			{"RENAME one k; INCR other", 1},
			{"MULTI; RENAME one k; EXEC", 1},
			{"MULTI; INCR other; EXEC; RENAME one k; LPOP k", 1},
			{"INCR other; WAIT 0 0; RENAME one k", 1},
			{"INCR other; DBSIZE; RENAME one k", 1},
			{pushTwo, 2},
			{pushTwo + "; RPUSH k c", 3},
			{pushTwo + "; LPOP k", 2},
		} {
			for i, n := range cluster.nodes {
				n.Exchange(t, "DEL k", "RPUSH one a")
				var last *servertest.Client
				for before := range row.served + 1 {
					last = cluster.dial(n)
					must.OK(t, last.SendLines("BLPOP k 0"))
					n.blocked(t, before+1)
				}
				must.OK(t, firstError(n.Exchange(t, servertest.LinesOf(row.first+"; RPUSH k last; LPOP k")...)))
				n.Exchange(t, "RPUSH k too-late", "DEL one")
				if got := fmt.Sprint(next(t, last)); got != "[k last]" {
					t.Errorf("node %d, after %s: the last client got %s, want [k last]", i, row.first, got)
				}
			}
		}
	})
}

func TestForwardedPipelineDoesNotOvertakeABlockedClient(t *testing.T) {
	t.Parallel()
	tr := apart(t)
	for i, n := range tr.nodes {
		wantWaiterServedFirst(t, n, tr.dial(i), tr.dial(i))
	}
}

func TestFilteredReadThatFindsDataRunsAfterAHalfClose(t *testing.T) {
	p := start(t, newDisk(), onePartition)
	admin := dial(t, p)
	admin.Exchange(t, "XGROUP CREATE s g 0 MKSTREAM", "XQ.SET s GROUP g FILTER f wanted")
	for range 200 {
		admin.Exchange(t, slices.Repeat([]string{"XADD s * f v"}, 1000)...)
	}
	for _, want := range []string{"", "wanted"} {
		for range 5 { // the end of the input races with the steps
			c := dial(t, p)
			must.OK(t, c.SendLines("XGROUP SETID s g 0", "XREADGROUP GROUP g c NOACK BLOCK 0 STREAMS s >", "INCR n"))
			must.OK(t, c.Conn.Conn.(*net.TCPConn).CloseWrite())
			replies, err := io.ReadAll(c.Conn.Conn)
			if ran := strings.Contains(string(replies), "\n:"); err != nil || ran != (want != "") || !strings.Contains(string(replies), want) {
				t.Fatalf("got %q, %v; want the entry %q", replies, err, want)
			}
		}
		admin.Must(t, "XADD s * f wanted")
	}
}

func TestKilledClientTakesNoLaterElement(t *testing.T) {
	p := start(t, newDisk(), onePartition)
	c := dial(t, p)
	for range 30 {
		victim := dial(t, p)
		id := victim.Must(t, "CLIENT ID")
		must.OK(t, victim.SendLines("BLPOP k 0"))
		p.blocked(t, 1)
		c.WantReplies(t, fmt.Sprint("CLIENT KILL ID ", id, "; RPUSH k a; LPOP k"), "[1 1 a]")
		p.blocked(t, 0)
	}
}

func TestAnotherConnectionDoesNotTakeAnElementFromAChainOfMoves(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		cluster := newClockCluster(t, 3)
		cluster.configure = onePartition
		cluster.start()
		for _, n := range cluster.nodes {
			other := cluster.dial(n)
			for range 10 {
				for i, line := range []string{"BLMOVE k d LEFT LEFT 0", "BLMOVE d s LEFT LEFT 0", "BLPOP s 0"} {
					must.OK(t, cluster.dial(n).SendLines(line))
					n.blocked(t, i+1)
				}
				n.Must(t, "RPUSH k a")
				other.WantReplies(t, "DEL s", "[0]")
				n.blocked(t, 0)
			}
		}
	})
}
