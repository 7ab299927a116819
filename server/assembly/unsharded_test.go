package assembly

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestUnshardedDatabaseIsLikeOnePartition(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, disk, servertest.InPartitions(3))
	dial(t, p).ExpectLines(t, `
		MILLRACE DATABASE 1 => sharded
		MILLRACE DATABASE 16 UNSHARDED => ERR DB index is out of range
		MILLRACE DATABASE -1 => ERR DB index is out of range
		MILLRACE DATABASE 1 UNSHARDED UNSHARDED => ERR syntax error
		SET a 0; MILLRACE DATABASE 0 UNSHARDED => ERR database 0 is not empty
		MILLRACE DATABASE 0 SHARDED => OK
		MILLRACE DATABASE 1 UNSHARDED; MILLRACE DATABASE 2 unsharded; MILLRACE DATABASE 1 => unsharded
		SELECT 1; MSET a 1 b 2 c 3 => OK
		MILLRACE DATABASE 1 UNSHARDED => OK
		MILLRACE DATABASE 1 SHARDED => ERR database 1 is not empty
		WATCH a b c; MULTI; DBSIZE; KEYS a; SCAN 0; MGET a b c; EXEC => [3 [a] [0 [b c a]] [1 2 3]]
		SCAN 0 => [0 [b c a]]
		EVAL return(redis.call('mget','b','c')) 1 a => [2 3]
		RPUSH l a c; SORT l ALPHA GET * => [1 3]
		XQ.TOPIC t => ERR database 1 is unsharded
		MOVE b 0 => ERR a sharded and an unsharded
		COPY b b DB 0 => ERR a sharded and an unsharded
		SWAPDB 0 1 => ERR a sharded and an unsharded
		MULTI; DBSIZE; SELECT 0; GET a; EXEC => CROSSSLOT
		MOVE a 2; COPY b c DB 2; SWAPDB 1 2; MGET a b c => [1 <nil> 2]
		SELECT 0; MOVE a 1 => ERR a sharded and an unsharded
		EVAL redis.call('select',1)return(redis.call('set','a',9)) 1 a => ERR Script attempted to access a non local key
		SELECT 2; EVAL return(redis.call('flushdb')) 1 a; DBSIZE => 0
		MILLRACE DATABASE 2 SHARDED; MSET a 1 b 2 => CROSSSLOT
		SET a 1; XQ.TOPIC t => OK`)
	for _, before := range []string{"PING", "SAVE"} { // from the log, and from snapshots
		dial(t, p).Must(t, before)
		must.OK(t, p.stop(t))
		p = start(t, disk, servertest.InPartitions(3))
		dial(t, p).ExpectLines(t, "SELECT 1; MULTI; MGET a b c; EXEC => [[1 <nil> 2]]")
	}
	dial(t, p).ExpectLines(t, "FLUSHALL; SELECT 1; MSET a 1 b 2 => OK")
}

func TestUnshardedDatabaseIsRestoredToMorePartitions(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk())
	dial(t, p).ExpectLines(t, `
		SELECT 2; XQ.TOPIC t; MILLRACE DATABASE 2 UNSHARDED => ERR database 2 has a topic
		SELECT 1; MSET a 1 b 2; MILLRACE DATABASE 1 UNSHARDED => OK
		SELECT 0; MSET a 3 b 4; SWAPDB 0 1 => OK`)
	dir := filepath.Join(t.TempDir(), "data")
	if _, err := offline.Restore(bytes.NewReader(backupOf(t, p)), dir, offline.RestoreOptions{Partitions: 3}); err != nil {
		t.Fatal(err)
	}
	dial(t, start(t, vfs.OS(), func(c *config.Config) { c.Dir = dir })).ExpectLines(t, `
		MGET a b => [1 2]
		MSET a 1 b 2 => CROSSSLOT
		SELECT 1; MULTI; MGET a b; EXEC => [[3 4]]`)
}

func TestPartitionsRejectWhatAnOutdatedModeHasRouted(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), servertest.InPartitions(3))
	c, blocked, routed := dial(t, p), dial(t, p), p.partitions.CrossSlotUse.Current
	must.OK(t, blocked.SendLines("BLPOP a c 0"))
	p.blocked(t, 1)
	watcher := dial(t, p)
	watcher.Must(t, "WATCH a")
	c.Must(t, "MILLRACE DATABASE 0 UNSHARDED")
	if got := fmt.Sprint(next(t, blocked)); !strings.HasPrefix(got, "TRYAGAIN") {
		t.Errorf("a client that waits in other partitions got %s", got)
	}
	// An entry in partition 0 would correct the router, so each line gets the outdated modes anew.
	expectWith := func(outdated *keyspace.Sharding, lines ...string) {
		for _, line := range lines {
			c.Must(t, "DBSIZE")
			routed.Store(outdated)
			c.ExpectLines(t, line+" => TRYAGAIN")
		}
	}
	unsharded := routed.Load()
	expectWith(nil, "SET a 1", "GET a", "SCAN 0", "MULTI; SET a 1; EXEC", "EVAL return 1 a")
	watcher.ExpectLines(t, "SELECT 2; MULTI; SET a 1; EXEC => <nil>")
	routed.Store(unsharded)
	c.Must(t, "MILLRACE DATABASE 0 SHARDED")
	expectWith(unsharded, "GET a", "SCAN 0", "MULTI; DBSIZE; EXEC")
	c.Must(t, "DBSIZE")
	routed.Store(unsharded)
	c.ExpectLines(t, "MULTI => OK\nSET b 1; SET a 1; EXEC => TRYAGAIN")

	// A transaction that arrives whole is routed again after its rejection, by then perhaps by the correct mode.
	routed.Store(unsharded)
	if got := fmt.Sprint(c.Exchange(t, "MULTI", "SET b 1", "SET a 1", "EXEC")[3]); !strings.HasPrefix(got, "CROSSSLOT") && !strings.HasPrefix(got, "TRYAGAIN") {
		t.Errorf("EXEC: got %s, want CROSSSLOT or TRYAGAIN", got)
	}
	c.ExpectLines(t, "DBSIZE => 0")
}

func TestSwapDuringModeChangesIsCompleteOrRejected(t *testing.T) {
	suite.Heavy(t, suite.Gate, "repeats a race; package dbmode tests the exclusion")
	t.Parallel()
	standalone := start(t, newDisk(), servertest.InPartitions(3))
	swapDuringModeChanges(t, standalone, dial(t, standalone))
	first := start(t, newDisk(), clustered(nil), servertest.InPartitions(3))
	swapDuringModeChanges(t, first, dial(t, start(t, newDisk(), clustered(first))))
}

func swapDuringModeChanges(t *testing.T, p *process, c *servertest.Client) {
	c.ExpectLines(t, "MILLRACE UPGRADE; SET a 1; SET b 1; SET c 1 => OK")
	for range 50 {
		var change sync.WaitGroup
		change.Go(func() { _ = p.partitions.Modes.Change(1, true) }) // fails if the swap comes first
		reply := c.Do(t, "SWAPDB 0 1")
		change.Wait()
		if reply == "OK" {
			c.Must(t, "SWAPDB 0 1")
		}
		if keys := fmt.Sprint(c.Must(t, "DBSIZE")); keys != "3" {
			t.Fatalf("%s of 3 keys are left after %v", keys, reply)
		}
		c.Must(t, "MILLRACE DATABASE 1 SHARDED")
	}
}

func TestSplitCheckFindsCommandsThatNameNoSecondKey(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), clustered(nil), servertest.InPartitions(1))
	waittest.Until(t, "cross-slot use is recorded", p.partitions.CrossSlotUse.CountsScripts)
	c := dial(t, p)
	c.ExpectLines(t, `
		MILLRACE DATABASE 1 UNSHARDED; SET a 1; COPY a a DB 2; SORT {l} GET {l}*; KEYS *; MILLRACE CHECKSPLIT 0 8000 => []
		SELECT 1; SORT l GET *; MULTI; KEYS *; EXEC; EVAL redis.call('dbsize') 0; SELECT 0; MILLRACE CHECKSPLIT 0 8000 => []`)
	for _, row := range [][2]string{
		{"SORT l GET *", "SORT with a pattern in database 0"},
		{"COPY a b{a} DB 1", "COPY with an unsharded database in database 0"},
		{"MOVE a 1", "MOVE with an unsharded database in database 0"},
		{"SWAPDB 1 2", "SWAPDB with an unsharded database in database 2"},
		{"MULTI; KEYS *; EXEC", "a transaction with KEYS in database 0"},
		{"EVAL redis.call('dbsize') 0", "a script that needs all keys for DBSIZE in database 0"},
		{"SELECT 1; MULTI; FLUSHALL; EXEC", "a transaction with FLUSHALL"},
	} {
		c.Exchange(t, strings.Split(row[0], "; ")...)
		if got := fmt.Sprint(p.partitions.CrossSlotUse.BrokenBy(hashslot.All, 8000)); !strings.Contains(got, row[1]) {
			t.Errorf("after %s: %s", row[0], got)
		}
	}
}

// A key that arrives between the first check and the prepare must abort the change.
func TestPrepareFailsInAPartitionWithKeys(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), servertest.InPartitions(3))
	c := dial(t, p)
	c.ExpectLines(t, "MILLRACE UPGRADE; SET a 1 => OK")
	if err := p.partitions.Modes.RunInAll(t.Context(), 0, commands.ModeSetArgs(keyspace.Mode{}.Prepared())); err == nil {
		t.Error("all partitions are prepared")
	}
	c.ExpectLines(t, "MILLRACE DATABASE 0 SHARDED; SET c 2; MGET a c => [1 2]")
}

func TestCrossSlotIsExplainedInTheLogAndTheOverview(t *testing.T) {
	t.Parallel()
	log := new(servertest.Log)
	c := dial(t, launchHeard(t, newDisk(), servertest.Config(servertest.InPartitions(3)), log).awaitReady(t))
	c.ExpectLines(t, `
		MILLRACE UPGRADE; MSET a 1 c 2 b 3 => CROSSSLOT Keys in request don't hash to the same slot
		RENAME a b => CROSSSLOT
		SELECT 2; MULTI; SET a 1; FLUSHALL; EXEC => CROSSSLOT
		SELECT 3; MULTI; XADD secret{a} * f v; INCR c; EXEC => CROSSSLOT
		SINTERCARD 2 millrace-import-probe:{a} millrace-import-probe:{c} => CROSSSLOT`)
	if !log.Has(`command=MSET db=0 keys="\"b\" and \"a\"" remedy="Give the keys the same {hash tag}, or use an unsharded`) || log.Has("RENAME") {
		t.Error("the log does not have exactly the first error of the database")
	}
	if !log.Has("FLUSHALL covers all partitions") {
		t.Error("the log does not name the command without keys")
	}
	const finding = "recently got CROSSSLOT for a transaction (XADD, INCR) in database 3"
	for _, row := range []struct {
		rules    string
		seesKeys bool
	}{{"-scan", false}, {"+scan", true}} {
		c.Must(t, "ACL SETUSER default "+row.rules)
		got := fmt.Sprint(c.Must(t, "MILLRACE OVERVIEW"))
		if !strings.Contains(got, finding) || strings.Contains(got, "secret") != row.seesKeys {
			t.Errorf("%s: %.600s", row.rules, got)
		}
	}
}
