package topics_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestRejectedGroupReadChangesNothing(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, `
			XQ.TOPIC u SHARDS 2
			XGROUP CREATE s g 0 MKSTREAM
			SET text v
			XREADGROUP GROUP g c STREAMS t u > > => NOGROUP .*'u'
			XREADGROUP GROUP g c STREAMS t u > 0 => NOGROUP .*'u'.* in XREADGROUP
			XREADGROUP GROUP g c STREAMS s t missing 0 0 0 => NOGROUP .*'missing'
			XADD t * k 1
			XREADGROUP GROUP g c STREAMS t text > 0 => WRONGTYPE
			XINFO CONSUMERS t g => ^\[\]$
			XINFO CONSUMERS s g => ^\[\]$
			XREADGROUP GROUP g c STREAMS t s > 0 => k 1`)
	})
}

func TestTopicReplyIsInDeliveryOrder(t *testing.T) {
	t.Parallel()
	c := nodetest.Dial(t, nodetest.Start(t, vfs.NewMem(), servertest.InPartitions(1))) // with more, a reply may omit a slow partition
	c.Must(t, "XQ.TOPIC t SHARDS 4 KEY k")
	c.Must(t, "XGROUP CREATE t g 0")
	c.Expect(t, `
		XQ.SET t GROUP g ACKWAIT 9000000 PRIORITYBY p
		XADD t * k 3 p 0
		XADD t * k 3 p invalid
		XADD t * k 3 p 255
		XADD t * k 0 p 7
		XREADGROUP GROUP g c COUNT 10 STREAMS t > => p 255.*p 7.*p 0.*p invalid
		XREADGROUP GROUP g c STREAMS t 0 => p 0.*p invalid.*p 255
		XGROUP CREATE t fair 0
		XQ.SET t GROUP fair ACKWAIT 9000000 FAIRBY k
		XREADGROUP GROUP fair c COUNT 10 STREAMS t > => k 0.*p invalid.*p 255
		XGROUP CREATE t plain $`)
	c.Must(t, "XADD t * k 3 n older")
	idle := c.Must(t, "XADD t * k 3 n idle")
	c.Must(t, "XREADGROUP GROUP plain c STREAMS t >")
	c.Must(t, fmt.Sprint("XCLAIM t plain c 0 ", idle, " IDLE 9000000"))
	c.Expect(t, "XREADGROUP GROUP plain c CLAIM 0 STREAMS t > => n idle.*n older")
}

func TestExclusiveTopicBlamesFirstJobOfReply(t *testing.T) {
	t.Parallel()
	c := nodetest.Dial(t, nodetest.Start(t, vfs.NewMem(), servertest.InPartitions(1)))
	c.Expect(t, `
		XQ.TOPIC t SHARDS 2 KEY k
		XGROUP CREATE t g 0
		XQ.SET t GROUP g ACKWAIT 9000000 ORDERBY k EXCLUSIVE DEADLETTER 1 {t}.dead`)
	var ids []any
	for _, key := range []string{"a", "d", "d", "a"} {
		ids = append(ids, c.Must(t, "XADD t * k "+key))
	}
	c.Must(t, "XREADGROUP GROUP g c STREAMS t >")
	c.Must(t, fmt.Sprint("XACK t g ", ids[0], " ", ids[1]))
	c.Expect(t, `
		XREADGROUP GROUP g c STREAMS t > => k d.*k a
		XREADGROUP GROUP g c STREAMS t 0
		XLEN {t}.dead => 1
		XRANGE {t}.dead - + => k d`)
}

func TestTopicRejectsWhatItCannotDo(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		shard := string(topic.Spec{Shards: 4}.ShardKey("t", 2))
		c.Expect(t, `
			XADD t * k 1 => -2$
			SET {t}s v
			XQ.TOPIC t KEY k SHARDS 4 => OK
			XQ.LAYOUT t => shards 4 key k
			XQ.TOPIC t => exists with SHARDS 4 KEY k
			XQ.TOPIC {t}s => holds a string
			XQ.TOPIC u SHARDS 3 => power of two
			XQ.TOPIC u SHARDS 512 => from 1 to 256
			XQ.TOPIC u KEY a KEY b => syntax
			XADD t 9999999999999-2 k 1 => assigns its own IDs
			XSETID t 9999999999999 => XSETID is not supported
			XGROUP CREATE t h 0 ENTRIESREAD 1 => ENTRIESREAD is not supported
			XCLAIM t g c 0 1-1 1-2 LASTID 5 => LASTID is not supported
			XQ.SET t REFUSE 5 => add PERSHARD
			XQ.ALTER t GROUP g ACKWAIT 1000 RATE 1 1 => add PERSHARD
			XQ.SET t GROUP g ACKWAIT 1000 ORDERBY other => must name its KEY
			XQ.SET t GROUP g GROUPIDLE 100000 => GROUPIDLE is not supported
			XQ.SET t GROUP g ACKWAIT 1000 DEADLETTER 1 {t}s => holds a string
			XQ.ALTER t GROUP g DEADLETTER many far => not an integer
			XREADGROUP GROUP g c BLOCK 1 STREAMS t $ => meaningless
			XGROUP CREATE {t}p g 0 MKSTREAM
			XQ.SET {t}p GROUP g ACKWAIT 1000 DEADLETTER 1 t => two topics
			XQ.SET {t}p GROUP g ACKWAIT 1000 DEADLETTER 1 far => CROSSSLOT.*hash tag
			XQ.SHARDS {t}p => plain stream
			SET t v => SET is not supported
			MSET {t}s v t v => MSET is not supported
			RENAME {t}s t => RENAME is not supported
			COPY t {t}c => COPY is not supported
			MOVE t 1 => MOVE is not supported
			DUMP t => DUMP is not supported
			EXPIRE t 0 => MAXAGE
			WATCH t => WATCH is not supported
			SWAPDB 1 0 => SWAPDB is not supported
			SWAPDB 1 2 => OK
			EVAL return(redis.call('DEL','t')) 1 t => scripts cannot
			XRANGE `+shard+` - + => reserved
			DEL `+shard+` => reserved
			shard.drop `+shard+` => unknown command
			MULTI
			XADD t * k 1
			DEL t
			EXEC => EXECABORT.*outside MULTI
			SELECT 1
			SET {t}s v
			COPY {t}s t DB 0 REPLACE => COPY is not supported
			SELECT 0
			XLEN t => ^1$
			XQ.SHARDS t 1 => shard 2 slot 10240 tag .2821. .* length 1
			DEL {t}s far t t => ^2$
			XADD t 1-1 k 1 => ^1-1$
			DBSIZE => ^2$`)
	})
}

func TestTopicLimitsWhatItRepeatsForEachShard(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		longest := strings.Repeat("x", topic.MaxName)
		c.Expect(t, strings.ReplaceAll(`
			XGROUP CREATE t @ 0
			XGROUP CREATE t @x 0 => limited to 1024
			XREADGROUP GROUP g @x STREAMS t > => limited to 1024
			XCLAIM t g @x 0 1-1 => limited to 1024
			XQ.SCHEDULE t @x IN 1 * k 1 => limited to 1024
			XQ.SET t GROUP g ACKWAIT 1000 PRIORITYBY @x => at most 1024
			XQ.SET t GROUP g ACKWAIT 1000 DEADLETTER 1 @x => ^ERR .*limited to 1024
			XADD t * k @x
			XQ.SCHEDULE t @ IN 100000 * k @x
			XQ.NACK t g c FAIL IDS 2 1-1 1-2 ERROR @x
			XQ.TOPIC wide SHARDS 256
			XQ.CANCEL wide`+strings.Repeat(" a", 3000)+` => exceed 16 MiB
			DEL t @x => ^1$
			XGROUP CREATE t @x 0 MKSTREAM
			XQ.ALTER t GROUP @x ACKWAIT 1000 FAIRBY @x => at most 1024`, "@", longest))
	})
}

func TestTopicChecksPermissionsByItsName(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, `
			ACL SETUSER ann on >secret ~t +@all
			AUTH ann secret
			XADD t * k 1
			XREADGROUP GROUP g c STREAMS t > => k 1
			XQ.SET t GROUP g ACKWAIT 1000 DEADLETTER 1 far => NOPERM
			XQ.ALTER t GROUP g ACKWAIT 1000 DEADLETTER 1 far => NOPERM`)
	})
}

func TestTopicsShareTransactionsAndDeadLetters(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		id := c.Must(t, "XADD t * k 2").(string)
		c.Expect(t, `
			XQ.TOPIC out SHARDS 4 KEY k
			XQ.SET t GROUP g ACKWAIT 9000000 DEADLETTER 5 dead MAXINFLIGHT 9 PERSHARD
			XQ.INFO t => MAXINFLIGHT 9 PERSHARD
			XREADGROUP GROUP g c STREAMS t > => k 2
			XQ.NACK t g c FATAL IDS 1 `+id+` => 2
			XRANGE dead - + => -1 .k 2 dead-stream t dead-group g
			XQ.REDRIVE dead t g - + => 0-0 1
			XREADGROUP GROUP g c STREAMS t > => `+id+strings.Repeat(`
			MULTI
			XADD out IDMP g `+id+` * k 2
			XACK t g `+id+`
			INCR {1296}n
			EXEC => -1 \d \d`, 2)+`
			XLEN out => ^1$
			XPENDING t g => ^.0`)
	})
}

func TestTopicWakesAndUnblocksReaders(t *testing.T) {
	onTopic(t, func(t *testing.T, p *nodetest.Node, c *servertest.Client) {
		reader := nodetest.Dial(t, p)
		unblock := fmt.Sprint("CLIENT UNBLOCK ", reader.Must(t, "CLIENT ID"))
		c.Must(t, "XGROUP CREATE plain g 0 MKSTREAM")
		const group, mixed, read = "XREADGROUP GROUP g c BLOCK 0 STREAMS t >", "XREADGROUP GROUP g c BLOCK 0 STREAMS plain t > >", "XREAD BLOCK 0 STREAMS plain t $ $"
		for _, row := range [][3]string{
			{group, "XADD t * k 0", `^..t .*k 0`}, {group, unblock + " => 1", "nil"}, {group, unblock + " ERROR => 1", "UNBLOCKED"},
			{mixed, "XADD t * k 3", `^..t .*k 3`}, {mixed, "XADD plain * k 4", `^..plain .*k 4`}, {group, "XGROUP DESTROY t g", "NOGROUP No such key 't'"},
			{read, "XADD t * k 1", `^..t \S* .k 1]*$`}, {read, "XADD plain * k 5", `^..plain \S* .k 5]*$`}, {read, unblock + " ERROR => 1", "UNBLOCKED"},
		} {
			must.OK(t, reader.SendLines(row[0]))
			p.AwaitBlocked(t, 1)
			c.Expect(t, row[1])
			reader.ExpectNext(t, row[2])
			p.AwaitBlocked(t, 0)
		}
		c.Must(t, "XGROUP CREATE t g $")
		c.Expect(t, "XREADGROUP GROUP g c BLOCK 1 STREAMS t > => nil\nXREAD BLOCK 1 STREAMS t $ => nil")
		must.OK(t, reader.SendLines(group))
		p.AwaitBlocked(t, 1)
		reader.Close()
		p.AwaitBlocked(t, 0)
	})
}

func TestTopicServesItsShardsInTurn(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, strings.Repeat("XADD t * f v\n", 12)+`
			XQ.PAUSE t g
			XREADGROUP GROUP g c STREAMS t > => nil
			XQ.RESUME t g`[1:])
		shards := map[byte]bool{}
		for range 4 {
			id := entriesRead(c.Must(t, "XREADGROUP GROUP g c COUNT 1 STREAMS t >"))[0].([]any)[0].(string)
			shards[id[len(id)-1]] = true
		}
		if rest := entriesRead(c.Must(t, "XREADGROUP GROUP g c COUNT 7 STREAMS t >")); len(shards) != 4 || len(rest) != 7 {
			t.Errorf("four reads visited %d shards, and COUNT 7 then got %d of 8 entries", len(shards), len(rest))
		}
	})
}

func TestTopicNotifiesUnderItsName(t *testing.T) {
	onTopic(t, func(t *testing.T, p *nodetest.Node, c *servertest.Client) {
		listener := nodetest.Dial(t, p)
		c.Must(t, fmt.Sprint("CLIENT TRACKING ON REDIRECT ", listener.Must(t, "CLIENT ID")))
		listener.Must(t, "SUBSCRIBE __redis__:invalidate")
		c.Expect(t, "XRANGE t - +\nXADD t * k 1")
		listener.ExpectNext(t, `invalidate \[t\]`)
		listener.Must(t, "PSUBSCRIBE __keyspace@*")
		c.Expect(t, "CONFIG SET notify-keyspace-events KAn\nXADD t * k 2\nXGROUP CREATE t h 0\nDEL t\nXQ.TOPIC t\nDEL t")
		for _, event := range []string{"xadd", "xgroup-create", "del", "new", "del"} {
			listener.ExpectNext(t, "__keyspace@0__:t "+event)
		}
	})
}

func TestTopicThatIsGoneKeepsTheOrderOfCommands(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		for _, script := range []string{
			"XADD t * k 1\nEXPIRE t 9000 => 1",
			"XADD t * k 1\nEVAL return(redis.call('XLEN','t')) 1 t => 1",
			"XADD t * k 1\nFLUSHALL\nDBSIZE => 0",
			"MULTI\nSET {t}x 1\nXLEN t\nEXEC => OK 0",
		} {
			c.Expect(t, "DEL t\nXQ.TOPIC t\nFLUSHALL")
			c.Expect(t, script)
		}
	})
}

func TestTopicIsCreatedUnderABlockedReader(t *testing.T) {
	onTopic(t, func(t *testing.T, p *nodetest.Node, c *servertest.Client) {
		reader := nodetest.Dial(t, p)
		must.OK(t, reader.SendLines("XREAD BLOCK 0 STREAMS new $"))
		p.AwaitBlocked(t, 1)
		c.Expect(t, "XQ.TOPIC new\nXADD new * f first")
		reader.ExpectNext(t, "first")
	})
}

func TestTopicThatCannotBeCreatedCanBeDeleted(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Must(t, "SET "+string(topic.Spec{Shards: 1}.ShardKey("u", 0))+" v")
		c.Expect(t, "XQ.TOPIC u SHARDS 1 => reserved\nDEL u => 1\nEXISTS u => 0")
	})
}

func TestTopicFillsCountWhenOnlyOneShardHasABacklog(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, strings.Repeat("XADD t * f v\n", 80)+strings.Repeat("XADD t * k 1\n", 80))
		c.Expect(t, strings.Repeat("XREADGROUP GROUP g c COUNT 2 BLOCK 0 STREAMS t > => -.*-\n", 80)+"XPENDING t g => ^.160")
	})
}

func TestTransactionKeepsEntriesWithoutAKeyTogether(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Must(t, "XQ.TOPIC wide SHARDS 64")
		for _, other := range []string{"PING", "PING", "XADD t * k 1", "SET a 1", "SET b 1", "XADD t IDMP p 1 * f v", "XADD wide * f v"} {
			c.Expect(t, "MULTI\n"+strings.Repeat("XADD t * f v\n", 5)+other+"\nEXEC")
		}
		c.Expect(t, "XLEN t => ^37$\nXQ.SHARDS t => (length [1-9].*){3}")
	})
}

func TestTopicRecordsItsTrims(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, "XADD t * k 0\nXADD plain * k 0\nXQ.TRIMMED t => ^0-0$\nXQ.TRIMMED plain => nil")
		for _, trim := range []string{"XADD t MAXLEN 1 * k 1", "XTRIM t MAXLEN 0", "XTRIM t MAXLEN 0 DELREF", "XQ.SET t MAXLEN 1\nXADD t * k 1"} {
			c.Expect(t, "XADD t * k 1\nXREAD STREAMS t $")
			c.Expect(t, trim+"\nXQ.TRIMMED t => "+c.Must(t, "XADD t * k 1").(string))
		}
	})
}

// A change that overtakes an earlier one must not hide it from the shards.
func TestTopicTakesConcurrentChangesOfGroups(t *testing.T) {
	onTopic(t, func(t *testing.T, p *nodetest.Node, c *servertest.Client) {
		c.Expect(t, "XADD t * k 0\nXADD t * k 3")
		var clients sync.WaitGroup
		for i := range 16 {
			own := nodetest.Dial(t, p)
			clients.Go(func() {
				own.Expect(t, fmt.Sprintf(`XGROUP CREATE t g%d 0
					XQ.SET t GROUP g%[1]d FILTER k 3
					XREADGROUP GROUP g%[1]d c STREAMS t > => ^..t \S* .k 3]*$
					XGROUP DESTROY t g%[1]d
					XPENDING t g%[1]d => NOGROUP`, i))
			})
		}
		clients.Wait()
	})
}
