package migrate

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/goredis"
)

// writeGenerator sends random write commands from testdata/import_commands.txt to a Redis.
type writeGenerator struct {
	t         *testing.T
	r         *rand.Rand
	templates [][]string
	payloads  []string
	succeeded map[string]bool // names of commands
}

// briefly is the TTL of keys that expire during a test. All other TTLs are at least an hour.
const briefly = 20 * time.Millisecond

// newWriteGenerator fails the test if the server has a write command without a template.
func newWriteGenerator(t *testing.T, c goredis.Client, r *rand.Rand) *writeGenerator {
	text, err := os.ReadFile("testdata/import_commands.txt")
	if err != nil {
		t.Fatal(err)
	}
	writes := map[string]bool{}
	for _, about := range node.MustDo(t, c, "COMMAND").([]any) {
		fields := about.([]any)
		writes[strings.ToUpper(fields[0].(string))] = slices.Contains(fields[2].([]any), any("write"))
	}
	g := &writeGenerator{t: t, r: r, succeeded: map[string]bool{}}
	covered := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 0 {
			if _, exists := writes[words[0]]; exists {
				g.templates = append(g.templates, words)
				covered[words[0]] = true
			}
		}
	}
	// MIGRATE and TRIMSLOTS are propagated as DEL. Only a cluster uses RESTORE-ASKING. Arrays and vector sets are excluded entirely.
	exempt := regexp.MustCompile(`^(MIGRATE|TRIMSLOTS|SFLUSH|RESTORE-ASKING|PFDEBUG|AR[A-Z]+|V[A-Z]+)$`)
	for name, isWrite := range writes {
		if isWrite && !covered[name] && !exempt.MatchString(name) {
			t.Errorf("the write command %s has no template", name)
		}
	}
	return g
}

var importTypes = []string{"string", "list", "hash", "set", "zset", "stream"}

// expand returns a value for a $word. Keys have no hash tags, so they are in many slots.
func (g *writeGenerator) expand(word string) string {
	r, now := g.r, time.Now().UnixMilli()
	const hour = 3_600_000
	switch name := word[1:]; name {
	case "any":
		return fmt.Sprint(node.OneOf(r, importTypes...), r.IntN(4))
	case "large":
		return "large:" + node.OneOf(r, "a", "b")
	case "string", "list", "hash", "set", "zset", "stream":
		return name + fmt.Sprint(node.OneOf[any](r, 0, 1, 2, 3, ":\x00\r\n{}"))
	case "hll", "geo", "lex", "distances", "foreign":
		return fmt.Sprint(name, ":", r.IntN(3))
	case "db":
		return node.OneOf(r, "0", "1", "2", "15")
	case "n":
		return fmt.Sprint(r.IntN(10))
	case "offset":
		return fmt.Sprint(node.OneOf(r, 0, 7, 4095, r.IntN(200_000)))
	case "int":
		return fmt.Sprint(node.OneOf[int64](r, 0, 1, -1, 4096, 1<<31, 1<<53+1, math.MaxInt64, math.MinInt64, r.Int64N(1000)))
	case "float":
		return node.OneOf(r, "0.1", "-2.5", "1e308", "5e-324", "inf", "-inf", "3.0000000000000004", "17", "1e17")
	case "member":
		return node.OneOf(r, "a", "b", "c", "7", "", "FIELDS", "PX", "\xff\x00")
	case "value":
		return node.OneOf(r, "", "text", "007", "-0", "12", "\x00\r\n\xff", "ünï", "*", strings.Repeat("long", 40), strings.Repeat("x", 16_378))
	case "ms":
		return fmt.Sprint(node.OneOf(r, briefly.Milliseconds(), hour, hour+r.Int64N(hour), 1<<44, math.MaxInt64-2*now))
	case "s":
		return fmt.Sprint(node.OneOf(r, 3600, 7200+r.Int64N(100), 1<<34, 1<<52))
	case "atms":
		return fmt.Sprint(node.OneOf(r, 1, now+briefly.Milliseconds(), now+hour, 1<<46-1, math.MaxInt64))
	case "at":
		return fmt.Sprint(node.OneOf(r, 1, now/1000+3600, 1<<36, math.MaxInt64/1000))
	case "id":
		return fmt.Sprint(r.IntN(12), "-", r.IntN(2))
	case "group":
		return fmt.Sprint("g", r.IntN(3))
	case "consumer":
		return fmt.Sprint("c", r.IntN(3))
	case "library":
		return fmt.Sprintf("#!lua name=lib%d\nredis.register_function('f%[1]d', function() return %d end)", r.IntN(2), r.IntN(100))
	case "payload":
		return node.OneOf(r, g.payloads...)
	}
	g.t.Fatalf("unknown placeholder %s", word)
	return ""
}

var placeholder = regexp.MustCompile(`\$[a-z]+`)

// command expands a template. If large is set, a typed key is sometimes the large key of its type.
func (g *writeGenerator) command(template []string, large bool) (args []any) {
	for _, word := range template {
		choice := node.OneOf(g.r, strings.Split(word, "|")...)
		if choice == "" {
			continue
		}
		for part := range strings.SplitSeq(choice, "_") {
			if kind := strings.TrimPrefix(part, "$"); large && kind != part && slices.Contains(importTypes, kind) && g.r.IntN(3) == 0 {
				part = "large:" + kind
			}
			args = append(args, placeholder.ReplaceAllStringFunc(part, g.expand))
		}
	}
	return args
}

// seed creates a key of each type in the databases, and returns once their payloads are known.
func (g *writeGenerator) seed(c goredis.Client) {
	conn := goredis.Full(c).Conn()
	defer conn.Close()
	g.payloads = nil
	for _, line := range []string{"SET string0 text", "RPUSH list0 a b c 7", "HSET hash0 a 1 b 2", "SADD set0 a b 7", "ZADD zset0 1 a 0.1 b", "XADD stream0 1-1 f v"} {
		words := strings.Fields(line)
		conn.Del(g.t.Context(), words[1])
		conn.Do(g.t.Context(), redisconn.Args(words)...)
		g.payloads = append(g.payloads, conn.Dump(g.t.Context(), words[1]).Val())
	}
}

// seedLarge creates keys that the import compares in pages.
func (g *writeGenerator) seedLarge(c goredis.Client) {
	node.MustDo(g.t, c, "EVAL", `
		redis.call('del', 'large:list', 'large:hash', 'large:set', 'large:zset', 'large:stream', 'large:a')
		local filler = string.rep('f', 50)
		for i = 1, 4500 do
			redis.call('rpush', 'large:list', filler .. i)
			redis.call('rpush', 'large:a', filler)
			redis.call('hset', 'large:hash', i, filler)
			redis.call('sadd', 'large:set', filler .. i)
			redis.call('zadd', 'large:zset', i / 7, filler .. i)
			redis.call('xadd', 'large:stream', i .. '-1', 'f', filler)
		end
		redis.call('xgroup', 'create', 'large:stream', 'g0', 0)
		return redis.call('set', 'large:string', string.rep(filler, 4000))`, 0)
}

// send sends the commands of templates. The server may reject any of them.
func (g *writeGenerator) send(c goredis.Client, templates [][]string, large bool) {
	ctx := g.t.Context()
	pipe := c.Pipeline()
	for _, template := range templates {
		database := node.OneOf(g.r, 0, 0, 0, 0, 0, 1, 2)
		if template[0] == "FLUSHDB" {
			database = 2
		}
		pipe.Do(ctx, "SELECT", database)
		inMulti := template[0][0] == 'B' || g.r.IntN(10) == 0 // a transaction does not block
		if inMulti {
			pipe.Do(ctx, "MULTI")
		}
		pipe.Do(ctx, g.command(template, large)...)
		if inMulti {
			pipe.Do(ctx, "EXEC")
		}
	}
	pipe.Do(ctx, "SELECT", 0)
	sent, _ := pipe.Exec(ctx)
	for _, cmd := range sent {
		if cmd.Err() == nil || cmd.Err() == redis.Nil {
			g.succeeded[fmt.Sprint(cmd.Args()[0])] = true
		}
	}
}

// sendEach sends every template several times.
func (g *writeGenerator) sendEach(c goredis.Client) {
	for range 4 {
		g.seed(c)
		templates := slices.Clone(g.templates)
		g.r.Shuffle(len(templates), func(i, j int) { templates[i], templates[j] = templates[j], templates[i] })
		g.send(c, templates, false)
	}
}

// sendRandom sends n commands. They rarely replace a large key, and never delete all keys.
func (g *writeGenerator) sendRandom(c goredis.Client, n int) {
	replaces := regexp.MustCompile(`^(SET|P?SETEX|GETSET|GETDEL|DELEX|MSET.*|BITOP|SORT|.*STORE|EVAL|XADD)$`)
	for range n / 20 {
		var small, large [][]string
		for len(small)+len(large) < 20 {
			switch template := node.OneOf(g.r, g.templates...); {
			case template[0] == "FLUSHALL", (template[0] == "SWAPDB" || template[0] == "FLUSHDB") && g.r.IntN(10) > 0:
			case replaces.MatchString(template[0]) && !(template[0] == "XADD" && template[2] == "*") && g.r.IntN(200) > 0:
				small = append(small, template)
			default:
				large = append(large, template)
			}
		}
		g.send(c, small, false)
		g.send(c, large, true)
	}
}
