package migrate

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/goredis"
)

// mixedLines holds commands on keys of all types, including those that Redis does not replicate verbatim because they involve times,
// randomness or estimates. K stands for a digit and N for a number. Older Redis versions reject some of them.
var mixedLines = strings.Split(strings.TrimSpace(`
SET {m}text:K N
SET {m}text:K N EX 7200
GETEX {m}text:K PX 7200N
PERSIST {m}text:K
EXPIRE {m}text:K 7200N
APPEND {m}text:K N
INCRBYFLOAT {m}number:K 0.N
INCREX {m}number:K BYINT N EX 7200
MSETEX 2 {m}text:K N {m}text:K N EX 7200
RENAME {m}text:K {m}text:K
COPY {m}text:K {m}text:K REPLACE
SETBIT {m}bits:K N 1
SET soon:K N EX 100
SET brief:K N PX 5
INCR brief:counted
PEXPIRE brief:counted 3
RPUSH {m}list:K N N
LMOVE {m}list:K {m}list:K LEFT RIGHT
LTRIM {m}list:K -50 -1
HSET {m}hash:K fK N
HINCRBYFLOAT {m}hash:K g 0.N
HEXPIRE {m}hash:K 7200 FIELDS 1 fK
HSETEX {m}hash:K EX 7200 FIELDS 1 fK N
HDEL {m}hash:K fK
SADD {m}set:K N N wN
SPOP {m}set:K 2
SINTERSTORE {m}set:K {m}set:K {m}set:K
ZINCRBY {m}zset:K 0.N mK
ZPOPMIN {m}zset:K
GEOADD {m}places:K K.N K.N pK
PFADD {m}seen:K N N
PFCOUNT {m}seen:K
PFMERGE {m}seen:K {m}seen:K
XADD {m}stream:K MAXLEN ~ 150 * f N
XADD {m}stream:K * f N g N
XADD {m}stream:K IDMP p iN * f N
XGROUP CREATE {m}stream:K gK 0 MKSTREAM
XREADGROUP GROUP gK cK COUNT 3 STREAMS {m}stream:K >
XREADGROUP GROUP gK cK NOACK COUNT 1 STREAMS {m}stream:K >
XAUTOCLAIM {m}stream:K gK cK 0 0 COUNT 2
XGROUP DELCONSUMER {m}stream:K gK cK
EVAL return(redis.call('set',KEYS[1],redis.call('time')[2])) 1 {m}time:K`), "\n")

// mixedCommand returns a random command from mixedLines.
func mixedCommand(r *rand.Rand) (args []any) {
	for i, word := range strings.Fields(mixedLines[r.IntN(len(mixedLines))]) {
		if i > 0 && (word == "N" || word == "K.N" || strings.ContainsAny(word, "0123456789abcdefghijklmnopqrstuvwxyz")) && !strings.Contains(word, "KEYS") {
			word = strings.NewReplacer("K", strconv.Itoa(r.IntN(3)), "N", strconv.Itoa(r.IntN(1000))).Replace(word)
		}
		args = append(args, word)
	}
	return args
}

// mixUntilFenced sends mixed commands until the Redis rejects writes, and then closes the returned channel.
func mixUntilFenced(t *testing.T, old goredis.Client, r *rand.Rand) <-chan struct{} {
	fenced := make(chan struct{})
	go func() {
		defer close(fenced)
		for n := 1; t.Context().Err() == nil && !isFenced(old.Do(context.WithoutCancel(t.Context()), mixedCommand(r)...).Err()); n++ {
			keepPace(t, old, n)
		}
	}()
	return fenced
}

// keepPace is called after the nth write of a client. It regularly blocks until the import has stored the writes so far, if one is
// connected. An import never catches up with a faster source, and a node with the race detector can be much slower than Redis.
func keepPace(t *testing.T, old goredis.Client, n int) {
	for n%200 == 0 {
		stored, err := goredis.Full(old).Wait(t.Context(), 1, 200*time.Millisecond).Result()
		if err != nil || stored > 0 || !strings.Contains(old.Info(t.Context(), "replication").Val(), "state=online") {
			return
		}
	}
}

func isFenced(err error) bool {
	return err != nil && (strings.Contains(err.Error(), "NOREPLICAS") || strings.Contains(err.Error(), "EXECABORT"))
}

// sameData compares all keys of a Redis and a node, except short-lived keys and keys with one of the given prefixes.
func sameData(t *testing.T, old, node goredis.Client, but ...string) {
	t.Helper()
	if old.DBSize(t.Context()).Val() == 0 {
		t.Error("there are no keys to compare")
	}
	sameKeys(t, old, node, but...)
}

// sameKeys is like sameData for a database that may be empty.
func sameKeys(t *testing.T, old, target goredis.Client, but ...string) {
	t.Helper()
	names := map[string]bool{}
	for _, c := range []goredis.Client{old, target} {
		for _, name := range node.MustDo(t, c, "KEYS", "*").([]any) {
			names[name.(string)] = true
		}
	}
	for name := range names {
		if !slices.ContainsFunc(append(but, "brief:"), func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			sameKey(t, old, target, name)
		}
	}
}

func sameKey(t *testing.T, old, node goredis.Client, name string) {
	t.Helper()
	facts := factsOf(t, node, name)
	for fact, want := range factsOf(t, old, name) { // an older Redis reports fewer properties
		got, common := facts[fact], 0
		if strings.HasSuffix(fact, " entries-read") && isCapped(want, got, facts["entries-added"]) {
			continue
		}
		for common < min(len(got), len(want)) && got[common] == want[common] {
			common++
		}
		if from := max(common-60, 0); got != want {
			t.Errorf("%q of database %d, %s, from byte %d: the Redis has %.200q, the node %.200q", name, goredis.Full(old).Options().DB, fact, from, want[from:], got[from:])
		}
	}
}

// isCapped reports whether the node has capped a group's entries-read at the stream's entries-added, as the manual states. A Redis
// can count more, for example after XSETID has lowered entries-added.
func isCapped(inRedis, inNode, added string) bool {
	read, badRead := strconv.ParseUint(inRedis, 10, 64)
	limit, badLimit := strconv.ParseUint(added, 10, 64)
	return badRead == nil && badLimit == nil && read > limit && inNode == added
}

// factsOf returns the properties that a server reports for a key, by name.
func factsOf(t *testing.T, c goredis.Client, key string) map[string]string {
	ctx, facts := t.Context(), map[string]string{}
	note := func(fact string, reply *redis.Cmd) {
		if reply.Err() == nil {
			facts[fact] = fmt.Sprint(reply.Val())
		}
	}
	facts["type"] = c.Type(ctx, key).Val()
	facts["expires"] = fmt.Sprint(node.MustDo(t, c, "PTTL", key).(int64) > 0)
	note("deadline", c.Do(ctx, "PEXPIRETIME", key))
	switch facts["type"] {
	case "string":
		facts["value"] = c.Get(ctx, key).Val()
		if strings.HasPrefix(facts["value"], "HYLL") { // only Redis caches the cardinality in the value
			facts["value"] = fmt.Sprint(c.PFCount(ctx, key).Val())
		}
	case "list":
		note("elements", c.Do(ctx, "LRANGE", key, 0, -1))
	case "set":
		facts["members"] = fmt.Sprint(slices.Sorted(slices.Values(c.SMembers(ctx, key).Val())))
	case "zset":
		facts["members"] = fmt.Sprint(c.ZRangeWithScores(ctx, key, 0, -1).Val())
	case "hash":
		fields := c.HGetAll(ctx, key).Val()
		if len(fields) == 0 { // Redis 6.2 can have such a key until it restarts
			return map[string]string{"type": "none"}
		}
		facts["fields"] = fmt.Sprint(fields)
		if deadlines, err := c.HPExpireTime(ctx, key, slices.Sorted(maps.Keys(fields))...).Result(); err == nil {
			for i := range deadlines {
				deadlines[i] = min(deadlines[i], 1<<46-1) // only Valkey allows later ones
			}
			facts["deadlines"] = fmt.Sprint(deadlines)
		}
	case "stream":
		note("entries", c.Do(ctx, "XRANGE", key, "-", "+"))
		recordStream(facts, byName(node.MustDo(t, c, "XINFO", "STREAM", key, "FULL", "COUNT", 0)))
	}
	return facts
}

// recordStream adds the reply to XINFO STREAM FULL to facts. Redis does not replicate a consumer's reads that return nothing.
func recordStream(facts map[string]string, stream map[string]any) {
	note := func(prefix string, from map[string]any, names ...string) {
		for _, name := range names {
			if value := from[name]; value != nil {
				facts[prefix+name] = fmt.Sprint(value)
			}
		}
	}
	note("", stream, "length", "last-generated-id", "entries-added", "max-deleted-entry-id", "iids-tracked")
	for _, g := range stream["groups"].([]any) {
		group := byName(g)
		note(fmt.Sprint(group["name"], " "), group, "last-delivered-id", "entries-read", "pending")
	}
}

// byName converts a reply of alternating names and values to a map.
func byName(reply any) map[string]any {
	values := map[string]any{}
	for pair := range slices.Chunk(reply.([]any), 2) {
		values[pair[0].(string)] = pair[1]
	}
	return values
}

// fillLarge creates values that are large enough to be imported in pieces. The stream has pending entries that were deleted.
func fillLarge(t *testing.T, c goredis.Client) {
	r := rand.New(rand.NewPCG(1, 1))
	pipe := c.Pipeline()
	for i := 1; i <= 300; i++ {
		text := make([]byte, 20<<10)
		for j := range text {
			text[j] = byte('!' + r.IntN(90)) // incompressible for Redis
		}
		pipe.Do(t.Context(), "XADD", "large:stream", fmt.Sprint(i, "-1"), "f", text)
		pipe.Do(t.Context(), "HSET", "large:hash", i, text)
	}
	for _, line := range []string{
		"XGROUP CREATE large:stream crew 0", "XREADGROUP GROUP crew w1 COUNT 20 STREAMS large:stream >", "XTRIM large:stream MINID 5",
		"XDEL large:stream 9-1 300-1", "PEXPIRE large:stream 3600000",
	} {
		pipe.Do(t.Context(), redisconn.Args(strings.Fields(line))...)
	}
	if _, err := pipe.Exec(t.Context()); err != nil {
		t.Fatal(err)
	}
}
