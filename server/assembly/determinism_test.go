package assembly

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/servertest"
)

// replayed are commands with holes for a key, a consumer and a small number. Together they make
// IDs, read the clock, walk the pending entries and expire keys.
var replayed = []string{
	"XADD k%[1]d * f v%[3]d", "XADD k%[1]d MAXLEN ~ 20 * f v g w", "XADD k%[1]d NOMKSTREAM * f v",
	"XGROUP CREATE k%[1]d g 0 MKSTREAM", "XGROUP CREATE k%[1]d h $ MKSTREAM", "XGROUP DESTROY k%[1]d h",
	"XREADGROUP GROUP g c%[2]d COUNT 3 STREAMS k%[1]d >", "XREADGROUP GROUP h c%[2]d BLOCK 1 STREAMS k%[1]d >",
	"XAUTOCLAIM k%[1]d g c%[2]d 0 0 COUNT 2", "XCLAIM k%[1]d g c%[2]d 1 1-0 FORCE JUSTID",
	"XTRIM k%[1]d MAXLEN %[3]d", "XGROUP DELCONSUMER k%[1]d g c%[2]d", "DEL k%[1]d",
	"EXPIRE k%[1]d 1", "EXPIRE k%[1]d 100000 NX", "EXPIRE k%[1]d -1", "PERSIST k%[1]d", "XSETID k%[1]d 9999999999999-%[3]d",
}

// replayedKeys are such commands for keys and strings.
var replayedKeys = []string{
	"SET k%[1]d v%[3]d", "SET k%[1]d %[3]d PX 3%[3]d", "SET k%[1]d w EX 100000 XX GET", "SET k%[1]d w KEEPTTL", "SET k%[1]d x IFEQ v%[3]d", "SETEX k%[1]d 1 y", "GETSET k%[1]d z",
	"GETEX k%[1]d PX 1%[3]d", "GETEX k%[1]d PERSIST", "GETDEL k%[1]d", "APPEND k%[1]d abc", "SETRANGE k%[1]d %[3]d abc", "INCR k%[1]d", "DECRBY k%[1]d %[3]d", "INCRBYFLOAT k%[1]d 0.%[3]d",
	"MSET k%[1]d 1 k%[2]d 2", "MSETNX k%[1]d 1 k%[2]d 2", "MSETEX 2 k%[1]d 1 k%[2]d 2 PX 2%[3]d", "DELEX k%[1]d IFEQ 1", "RENAME k%[1]d k%[2]d", "RENAMENX k%[1]d k%[2]d",
	"COPY k%[1]d k%[2]d REPLACE", "COPY k%[1]d k%[2]d DB %[2]d", "MOVE k%[1]d %[2]d", "SWAPDB 0 %[2]d", "SELECT %[2]d", "RANDOMKEY", "PEXPIRE k%[1]d 1%[3]d", "PEXPIREAT k%[1]d 1", "TOUCH k%[1]d",
	"XNACK k%[1]d g FAIL IDS 1 1-0 FORCE", "XACKDEL k%[1]d g IDS 1 1-0", "XDELEX k%[1]d IDS 1 1-0", "WATCH k%[1]d", "UNWATCH", "MULTI", "MULTI", "EXEC", "EXEC", "DISCARD",
}

// replayedScripts are scripts and libraries, without blanks. What they draw, and the time, are a part of the state.
var replayedScripts = []string{
	"EVAL return{redis.call('set',KEYS[1],math.random(1e9)),redis.call('append',KEYS[1],redis.call('time')[2])} 1 k%[1]d",
	"EVAL redis.call('xadd',KEYS[1],'*','f',tostring({})..(redis.call('randomkey')or'')) 1 k%[1]d",
	"EVAL return(redis.call('get',KEYS[1])==ARGV[1]and(redis.call('del',KEYS[1]))) 1 k%[1]d v%[3]d",
	"EVAL redis.call('incr',KEYS[1])redis.call('nix') 1 k%[1]d", "SCRIPT LOAD return(%[1]d)",
	"EVAL return(redis.call('set',KEYS[1],'x','px',ARGV[1])) 1 k%[1]d 1%[3]d", "SCRIPT FLUSH",
	"FUNCTION LOAD REPLACE #!lua\tname=l%[1]d\nredis.register_function('f%[2]d',function(k)return(redis.call('set',k[1],math.random(1e9)))end)",
	"FCALL f%[2]d 1 k%[1]d", "FCALL f%[2]d 1 k%[1]d", "FUNCTION DELETE l%[1]d", "FUNCTION FLUSH",
}

// lasting are commands that store a time from the clock in the state.
var lasting = []string{
	"FLUSHDB", "SET l1 v EX 100000", "PSETEX l2 100000000 v", "SETEX l3 100000 v", "SET l4 v", "GETEX l4 EX 100000", "SET l5 v", "EXPIRE l5 100000", "XADD l6 * f v", "PEXPIRE l6 100000000",
	"MSETEX 1 l7 v PX 100000000", "XGROUP CREATE l6 g 0", "XREADGROUP GROUP g c STREAMS l6 >", "XAUTOCLAIM l6 g d 0 0",
}

// changeAtRandom sends n random commands. Some of them restore a key from its DUMP. It leaves no
// transaction open.
func changeAtRandom(t *testing.T, c *servertest.Client, rng *rand.Rand, n int) {
	shapes := slices.Concat(replayed, replayedKeys, replayedScripts)
	for range n {
		key := fmt.Sprint("k", rng.IntN(6))
		shape := shapes[rng.IntN(len(shapes))]
		holes := strings.NewReplacer("%[1]d", fmt.Sprint(rng.IntN(6)), "%[2]d", fmt.Sprint(rng.IntN(3)), "%[3]d", fmt.Sprint(rng.IntN(9)))
		words := strings.Split(holes.Replace(shape), " ")
		if rng.IntN(40) == 0 {
			if payload, ok := exchange(t, c, "DUMP", key).(string); ok && payload != "QUEUED" {
				words = []string{"RESTORE", key + "r", fmt.Sprint(rng.IntN(2) * 20), payload, "REPLACE"}
			}
		}
		if rng.IntN(300) == 0 {
			words = []string{"FLUSHDB"}
		}
		exchange(t, c, words...)
	}
	exchange(t, c, "DISCARD")
}

// holds reports whether the state has a key of database 0, expired or not.
func (p *process) holds(key string) (yes bool) {
	p.partitions.All()[0].Inspect(func(replication.StateMachine, int64) {
		k, _ := p.partitions.All()[0].Machine.State().DB(0).Get([]byte(key), 0)
		yes = k != nil
	})
	return yes
}

func exchange(t *testing.T, c *servertest.Client, words ...string) any {
	if err := c.SendWords(words...); err != nil {
		t.Errorf("%q: %v", words, err)
		return nil
	}
	v, err := c.Next()
	if err != nil {
		t.Errorf("%q: %v", words, err)
	}
	return v
}

// The state follows from the log alone. Another process that runs the log again at another time, on
// an empty state, gets the same hash, also with expired keys. So does one that starts from a
// snapshot and the rest of the log.
func TestReplayGivesTheSameState(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it repeats a start or compares states, and other tests run the same goroutines")
	t.Parallel()
	first := firstSeed(t)
	for _, snapshot := range []bool{false, true} {
		t.Run(fmt.Sprint("snapshot=", snapshot), func(t *testing.T) { replayAgain(t, first, snapshot) })
	}
}

func replayAgain(t *testing.T, first uint64, snapshot bool) {
	disk := newDisk()
	p := start(t, disk)
	for round := range uint64(2) {
		var wg sync.WaitGroup
		for i := range uint64(3) {
			c := dial(t, p)
			wg.Go(func() { changeAtRandom(t, c, rand.New(rand.NewPCG(first, round<<8|i)), 400) })
		}
		wg.Wait()
		if snapshot && round == 0 {
			if err := p.Snapshot(); err != nil {
				t.Fatal(err)
			}
		}
	}
	c := dial(t, p)
	for _, cmd := range lasting {
		c.Must(t, cmd)
	}
	// Every other short deadline is earlier than this one. So no key expires between the two hashes.
	c.Must(t, "DEL gone")
	c.Must(t, "XADD gone * f v")
	c.Must(t, "EXPIRE gone 1")
	waittest.Until(t, "the key expires by the log", func() bool { return !p.holds("gone") })
	image := disk.KillProcess()
	if err := p.stop(t); err != nil {
		t.Error(err)
	}
	hash, _ := p.hash()
	sameAfterReplay(t, disk, hash)
	// The log has the key's deadline, so it does not depend on when a node reads the log.
	other := start(t, image)
	if v := dial(t, other).Must(t, "EXISTS gone"); v != int64(0) {
		t.Errorf("EXISTS of an expired key: %v", v)
	}
}
