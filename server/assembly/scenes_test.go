package assembly

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/servertest"
)

var (
	sceneSeed  = flag.Uint64("scene-seed", 1, "the seed of the first scene of blocked clients")
	sceneCount = flag.Uint64("scenes", 150, "the number of such scenes on each node")
)

// scene has clients that block one after another, and then one client's pipeline. A unit is a command or a transaction.
type scene struct{ waiters, units []string }

const (
	scenePush    = "EVAL redis.call('rpush',KEYS[1],unpack(ARGV)) 1 @a "
	sceneMover   = "BLMOVE @a @b LEFT RIGHT 0"
	sceneReader  = "XREADGROUP GROUP g w COUNT 1 BLOCK 0 STREAMS @s >"
	sceneSummary = "MULTI; LRANGE @a 0 -1; LRANGE @b 0 -1; ZRANGE @z 0 -1; XRANGE @s - +; XPENDING @s g; INCR @n; EXEC"
)

// sceneKinds has the waiters and the units for each kind of key. # stands for a number that only increases.
var sceneKinds = []scene{
	{
		waiters: []string{"BLPOP @a 0", "BLPOP @a 0", "BRPOP @a 0", "BLMPOP 0 1 @a LEFT COUNT 2", sceneMover, "BLPOP @b 0"},
		units: []string{
			"RPUSH @a #", "RPUSH @a # #", "LPUSH @a #", "RPUSHX @a #", "LPOP @a", "RPOP @a 2", "DEL @a", "LTRIM @a 1 0", "SET @a #; RPUSH @a #; DEL @a",
			"RPUSH @ready #; BLPOP @a @ready 0", "RPUSH @from #; RENAME @from @a", "RPUSH @from # #; COPY @from @a", "RPUSH @from #; LMOVE @from @a LEFT RIGHT",
			"MULTI; RPUSH @a #; EXEC", "MULTI; RPUSH @a #; RPUSH @a #; EXEC", "MULTI; RPUSH @a #; LPOP @a; EXEC", "MULTI; LPOP @a; EXEC",
			scenePush + "#", scenePush + "# #", "EVAL return(redis.call('lpop',KEYS[1])) 1 @a",
			"RPUSH @b #", "LTRIM @b 1 0", "LPOP @b",
		},
	},
	{
		waiters: []string{"BZPOPMIN @z 0", "BZPOPMAX @z 0"},
		units: []string{
			"ZADD @z # #", "ZADD @z # # # #", "ZADD @z XX # #", "ZINCRBY @z 1 #", "ZPOPMIN @z", "DEL @z", "ZADD @set # #; ZUNIONSTORE @z 1 @set",
			"MULTI; ZADD @z # #; EXEC", "EVAL return(redis.call('zadd',KEYS[1],ARGV[1],ARGV[1])) 1 @z #",
		},
	},
	{
		waiters: []string{sceneReader},
		units: []string{
			"XADD @s # f v", "XADD @s # f v", "XADD @s # f v", "XADD @s 0-1 f v", "XADD @s MAXLEN 1 # f v", "XADD @s MAXLEN 2 # f v", "XTRIM @s MAXLEN 0",
			"XREADGROUP GROUP g w COUNT 2 STREAMS @s >", "DEL @s; XGROUP CREATE @s g 0 MKSTREAM", "XGROUP SETID @s g $",
			"MULTI; XADD @s # f v; EXEC", "MULTI; XADD @s # f v; XADD @s # f v; EXEC", "MULTI; XTRIM @s MAXLEN 0; EXEC",
			"EVAL return(redis.call('xadd',KEYS[1],ARGV[1],'f','v')) 1 @s #", "EVAL return(redis.call('xtrim',KEYS[1],'maxlen',0)) 1 @s",
		},
	},
}

// rareScenes are played in every run. After a transaction, a node without a replica forwards the commands as one sequence.
var rareScenes = []scene{
	{[]string{sceneMover}, []string{sceneSummary, "RPUSH @a 1", "LTRIM @b 1 0", sceneSummary}},
	{[]string{sceneMover}, []string{sceneSummary, "RPUSH @a 1", "LPUSH @b 2", "RPUSH @a 3", sceneSummary}},
	{[]string{sceneMover, sceneMover}, []string{sceneSummary, "RPUSH @a 1 2", "LPOP @b", sceneSummary}},
}

func drawScene(seed uint64) (s scene) {
	r := rand.New(rand.NewPCG(seed, 0))
	kinds := []scene{sceneKinds[r.IntN(len(sceneKinds))], sceneKinds[r.IntN(len(sceneKinds))]}[:1+r.IntN(2)]
	draw := func(list []string) string { return list[r.IntN(len(list))] }
	for range 1 + r.IntN(5) {
		s.waiters = append(s.waiters, draw(kinds[r.IntN(len(kinds))].waiters))
	}
	// The summary separates the two cases that the manual exempts: a script after a script, and the
	// destination of a BLMOVE after a command that adds an unknown number of elements to its source.
	scripted, movesLate := false, false
	for range 2 + r.IntN(8) {
		unit := draw(kinds[r.IntN(len(kinds))].units)
		isScript := strings.HasPrefix(unit, "EVAL")
		if scripted && isScript || movesLate && strings.Contains(unit, "@b") {
			s.units, scripted, movesLate = append(s.units, sceneSummary), false, false
		}
		scripted = scripted || isScript
		movesLate = movesLate || slices.Contains(s.waiters, sceneMover) && (isScript || strings.Contains(unit, ";"))
		if strings.HasPrefix(unit, "MULTI") {
			s.units = append(s.units, unit)
		} else {
			s.units = append(s.units, servertest.LinesOf(unit)...)
		}
	}
	number := 0
	for i, unit := range s.units {
		s.units[i] = regexp.MustCompile("#").ReplaceAllStringFunc(unit, func(string) string { number++; return strconv.Itoa(number) })
	}
	s.units = append(s.units, sceneSummary)
	return s
}

// sceneLines returns the commands of units, with keys that begin with a prefix.
func sceneLines(prefix string, units ...string) []string {
	return servertest.LinesOf(strings.ReplaceAll(strings.Join(units, "; "), "@", prefix))
}

// sceneResult describes replies without the prefix of their keys, and without the texts of errors, which differ between versions of Redis.
func sceneResult(prefix string, replies ...any) (texts []string) {
	for _, reply := range replies {
		if _, failed := reply.(resptest.Error); failed {
			reply = "error"
		}
		texts = append(texts, strings.ReplaceAll(fmt.Sprint(reply), prefix, "@"))
	}
	return texts
}

const sceneSetup = "XGROUP CREATE @s g 0 MKSTREAM"

// model returns the replies to the pipeline, and then those to the waiters. No client blocks: after each
// unit, the waiters try their commands in transactions, in order of arrival, until none succeeds.
func (s scene) model(t *testing.T, c *servertest.Client, prefix string) []string {
	c.Exchange(t, sceneLines(prefix, sceneSetup)...)
	var replies []any
	served := make([]any, len(s.waiters))
	for _, unit := range s.units {
		replies = append(replies, c.Exchange(t, sceneLines(prefix, unit)...)...)
		for again := true; again; {
			again = false
			for i, waiter := range s.waiters {
				if served[i] != nil {
					continue
				}
				reply := c.Exchange(t, sceneLines(prefix, "MULTI", waiter, "EXEC")...)[2].([]any)[0]
				if err, _ := reply.(resptest.Error); reply != nil && !strings.HasPrefix(string(err), "WRONGTYPE") {
					served[i], again = reply, true
					break
				}
			}
		}
	}
	return sceneResult(prefix, append(replies, served...)...)
}

// play is like model, with blocked clients and a real pipeline. blocked waits until that many clients are blocked.
func (s scene) play(t *testing.T, clients []*servertest.Client, prefix string, blocked func(int)) []string {
	c, waiters := clients[0], clients[1:1+len(s.waiters)]
	c.Exchange(t, sceneLines(prefix, sceneSetup)...)
	var unblock []string
	for i, w := range waiters {
		unblock = append(unblock, fmt.Sprint("CLIENT UNBLOCK ", w.Must(t, "CLIENT ID")))
		must.OK(t, w.SendLines(sceneLines(prefix, s.waiters[i])...))
		blocked(i + 1)
	}
	replies := c.Exchange(t, sceneLines(prefix, s.units...)...)
	c.Exchange(t, unblock...)
	for _, w := range waiters {
		replies = append(replies, next(t, w))
	}
	return sceneResult(prefix, replies...)
}

// playScenes compares random scenes with the model.
func playScenes(t *testing.T, name string, dial func() *servertest.Client, blocked func(int)) {
	var clients []*servertest.Client
	for range 6 {
		clients = append(clients, dial())
	}
	for i, s := range rareScenes {
		prefix := fmt.Sprint("{k}", name, "rare", i)
		if want, got := s.model(t, clients[0], prefix+"model:"), s.play(t, clients, prefix+":", blocked); !slices.Equal(got, want) {
			t.Errorf("%s: with the waiters %q, the pipeline %q\n got %q\nwant %q", name, s.waiters, s.units, got, want)
		}
	}
	differing := 0
	for seed := *sceneSeed; seed < *sceneSeed+*sceneCount; seed++ {
		s, prefix := drawScene(seed), fmt.Sprint("{k}", name, seed)
		want, got := s.model(t, clients[0], prefix+"model:"), s.play(t, clients, prefix+":", blocked)
		if slices.Equal(got, want) {
			continue
		}
		if differing++; differing <= 3 {
			t.Errorf("%s, -scene-seed %d: with the waiters %q, the pipeline %q\n got %q\nwant %q", name, seed, s.waiters, s.units, got, want)
		}
	}
	if differing > 0 {
		t.Errorf("%s: %d of %d scenes differ", name, differing, *sceneCount)
	}
}

func TestScenesOfBlockedClientsOnAStandaloneNode(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), servertest.InPartitions(3))
	playScenes(t, "standalone", func() *servertest.Client { return dial(t, p) }, func(n int) { p.blocked(t, n) })
}

func TestScenesOfBlockedClientsInACluster(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "the forwarded scenes run the same goroutines")
	servertest.InVirtualTime(t, func(t *testing.T) {
		cluster := newClockCluster(t, 3)
		cluster.configure = onePartition
		cluster.start()
		for i, n := range cluster.nodes {
			playScenes(t, fmt.Sprint("node", i), func() *servertest.Client { return cluster.dial(n) }, func(count int) { n.blocked(t, count) })
		}
	})
}

func TestScenesOfBlockedClientsOnANodeWithoutAReplica(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster")
	t.Parallel()
	tr := apart(t)
	for i, n := range tr.nodes {
		playScenes(t, fmt.Sprint("node", i), func() *servertest.Client { return tr.dial(i) }, func(count int) { n.blocked(t, count) })
	}
}

// Redis checks the model.
func TestScenesOfBlockedClientsInRedis(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "runs no node")
	t.Parallel()
	addr := redistest.Start(t)
	admin := servertest.Dial(t, addr)
	playScenes(t, "redis", func() *servertest.Client { return servertest.Dial(t, addr) }, func(n int) {
		waittest.Until(t, "the client blocks", func() bool {
			return strings.Contains(fmt.Sprint(admin.Must(t, "INFO clients")), fmt.Sprintf("blocked_clients:%d\r", n))
		})
	})
}
