package moving

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

// At most so many keys of a database are compared with their values, and all databases for so long: programs wait meanwhile.
const (
	maxSamples  = 1000
	maxSampling = 200 * time.Millisecond
)

// Outcome says what has moved.
type Outcome struct {
	Keys     int // on the node
	Compared int // keys whose values were compared
	Behind   Behind
}

// Finish copies what a Redis does not tell its replicas, and compares the two. It must be called after Fence, when Run has ended.
func (f *Follower) Finish() (*Outcome, error) {
	leftOut := len(f.behind) > 0 // keys, as no user has been copied yet
	for _, step := range []func() error{f.copyAgain, f.finishGroups, f.copyUsers} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	info, err := redis.String(f.asked.ask("INFO", "keyspace"))
	if err != nil {
		return nil, err
	}
	here, err := f.node.databases()
	if err != nil {
		return nil, err
	}
	o := &Outcome{Behind: f.behind}
	databases := databasesOf(info)
	for database, there := range databases {
		// Either side may still count keys past their deadline.
		lasting, came := there.keys-there.expiring, here[database].keys-here[database].expiring
		if lasting != came && !leftOut {
			return nil, fmt.Errorf("database %d: the Redis has %d keys without a deadline, the node %d", database, lasting, came)
		}
		o.Keys += here[database].keys
		n, err := f.sample(database, min(there.keys, maxSamples), maxSampling/time.Duration(len(databases)))
		if err != nil {
			return nil, err
		}
		o.Compared += n
	}
	return o, nil
}

// sample compares random keys of a database, up to that many and for that long.
func (f *Follower) sample(database, keys int, within time.Duration) (compared int, err error) {
	if _, err := f.asked.ask("SELECT", database); err != nil {
		return 0, err
	}
	if err := f.node.use(database); err != nil {
		return 0, err
	}
	seen := map[string]bool{}
	for began := time.Now(); len(seen) < keys && time.Since(began) < within; {
		key, err := redis.String(f.asked.ask("RANDOMKEY"))
		switch {
		case errors.Is(err, redis.ErrNil):
			return compared, nil
		case err != nil:
			return compared, err
		case seen[key]:
			continue
		}
		seen[key] = true
		same, err := f.same(key)
		if err != nil {
			return compared, fmt.Errorf("compare the key %q of database %d: %w", key, database, err)
		}
		if same {
			compared++
		}
	}
	return compared, nil
}

// looks are the commands whose replies are compared, by the type of a key. Of large values it is the beginning.
var looks = map[string][][]any{
	"string": {{"STRLEN"}, {"GETRANGE", 0, 1 << 20}},
	"list":   {{"LLEN"}, {"LRANGE", 0, 1000}},
	"hash":   {{"HLEN"}, {"HGETALL"}},
	"set":    {{"SCARD"}, {"SMEMBERS"}},
	"zset":   {{"ZCARD"}, {"ZRANGE", 0, 1000, "WITHSCORES"}},
	"stream": {{"XLEN"}, {"XRANGE", "-", "+", "COUNT", 1000}, {"XREVRANGE", "+", "-", "COUNT", 1}},
}

// maxUnordered is how many elements a hash or a set may have to be compared whole: they have no beginning.
const maxUnordered = 10_000

// same compares a key. It returns false for one that expires about now, that can't come along, or whose bytes may differ.
func (f *Follower) same(key string) (bool, error) {
	const soon = 10_000 // ms
	left, err := redis.Int(f.asked.ask("PTTL", key))
	if err != nil || left == -2 || left >= 0 && left < soon {
		return false, err
	}
	kind, err := f.typeOf(key)
	if err != nil {
		return false, err
	}
	for _, look := range looks[kind] {
		args := slices.Insert(slices.Clone(look[1:]), 0, any(key))
		there, err := f.asked.ask(look[0].(string), args...)
		if err != nil {
			return false, err
		}
		var here any
		if err := f.node.ask(func(reply any) error { here = reply; return nil }, look[0].(string), args...); err != nil {
			return false, err
		}
		if a, b := flat(there, kind), flat(here, kind); a != b {
			return false, fmt.Errorf("%v gives %.100s on the Redis, and %.100s on the node", look[0], a, b)
		}
		if n, is := there.(int64); is && n > maxUnordered && (kind == "hash" || kind == "set") {
			break
		}
	}
	return looks[kind] != nil, nil
}

// typeOf returns the type of a key of the Redis, or none for a HyperLogLog. A Redis notes its last estimate in the bytes of that, and
// before version 7 the fence holds up PFCOUNT.
func (f *Follower) typeOf(key string) (string, error) {
	kind, err := redis.String(f.asked.ask("TYPE", key))
	if kind == "string" {
		if begin, err := redis.String(f.asked.ask("GETRANGE", key, 0, 3)); err != nil || begin == "HYLL" {
			return "", err
		}
	}
	return kind, err
}

// flat returns a reply as text. The order of fields and members does not count.
func flat(reply any, kind string) string {
	all, is := reply.([]any)
	if is && kind == "zset" {
		for i := 1; i < len(all); i += 2 { // a Redis writes 0.1 as 0.10000000000000001
			score, _ := redis.Float64(all[i], nil)
			all[i-1], all[i] = fmt.Sprintf("%q", all[i-1]), score
		}
		return fmt.Sprint(all)
	}
	if !is || kind != "hash" && kind != "set" {
		return fmt.Sprintf("%q", reply)
	}
	step := 1
	if kind == "hash" {
		step = 2
	}
	var texts []string
	for part := range slices.Chunk(all, step) {
		texts = append(texts, fmt.Sprintf("%q", part))
	}
	slices.Sort(texts)
	return strings.Join(texts, " ")
}
