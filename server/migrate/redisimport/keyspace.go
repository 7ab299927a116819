package redisimport

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
)

// info is a parsed INFO reply, keyed by field name.
type info map[string]string

func infoOf(reply *redis.Cmd) (info, error) {
	text, err := reply.Text()
	fields := info{}
	for line := range strings.Lines(text) {
		if name, value, found := strings.Cut(strings.TrimSpace(line), ":"); found {
			fields[name] = value
		}
	}
	return fields, err
}

// keyCounts is how many keys a database has, and how many of them have a deadline.
type keyCounts struct{ keys, expiring int }

// databases parses the keyspace section.
func (i info) databases() map[int]keyCounts {
	databases := map[int]keyCounts{}
	for name, value := range i {
		if !strings.HasPrefix(name, "db") {
			continue
		}
		var database int
		var c keyCounts
		if n, _ := fmt.Sscanf(name+":"+value, "db%d:keys=%d,expires=%d", &database, &c.keys, &c.expiring); n == 3 {
			databases[database] = c
		}
	}
	return databases
}

// scanResult converts the reply of SCAN, HSCAN, SSCAN or ZSCAN.
func scanResult(reply any) (cursor string, names []string, err error) {
	err = redisconn.Scan(redisconn.Value(reply), &cursor, &names)
	return cursor, names, err
}

// usedDatabases returns the databases in which the node may have keys. INFO alone can lag behind in a cluster.
func (l *Loader) usedDatabases() ([]int, error) {
	keyspace, err := infoOf(l.do("INFO", "keyspace"))
	for database := range keyspace.databases() {
		l.databases[database] = true
	}
	return slices.Sorted(maps.Keys(l.databases)), err
}

// sizes returns the number of keys in each database of the node.
func (l *Loader) sizes() (map[int]int, error) {
	databases, err := l.usedDatabases()
	if err != nil {
		return nil, err
	}
	sizes := map[int]int{}
	for _, database := range databases {
		if err := l.use(database); err != nil {
			return nil, err
		}
		sizes[database], err = l.do("DBSIZE").Int()
		if err != nil {
			return nil, err
		}
	}
	return sizes, nil
}

func (l *Loader) keyCount() (n int, err error) {
	sizes, err := l.sizes()
	for _, size := range sizes {
		n += size
	}
	return n, err
}

// scan calls f with the node's keys that pass filter, in batches of about count.
func (l *Loader) scan(filter func(string) bool, count int, f func(database int, names []string) error) error {
	databases, err := l.usedDatabases()
	if err != nil {
		return err
	}
	return scanKeys(l.batch, databases, count, func(database int, names []string) error {
		return f(database, slices.DeleteFunc(names, func(name string) bool { return !filter(name) }))
	})
}

// scan calls f with the keys of a Redis, in batches of about keysPerBatch.
func (c *client) scan(ctx context.Context, databases map[int]keyCounts, f func(database int, names []string) error) error {
	batch := func(database int, calls []call) ([]any, error) { return c.batch(ctx, database, calls) }
	return scanKeys(batch, slices.Sorted(maps.Keys(databases)), keysPerBatch, f)
}

// scanKeys runs a full SCAN of each database, and calls f with each page.
func scanKeys(batch func(database int, calls []call) ([]any, error), databases []int, count int, f func(database int, names []string) error) error {
	for _, database := range databases {
		for cursor, more := "0", true; more; more = cursor != "0" {
			replies, err := batch(database, []call{{"SCAN", cursor, "COUNT", count}})
			if err != nil {
				return err
			}
			var names []string
			cursor, names, err = scanResult(replies[0])
			if err != nil {
				return err
			}
			if err := f(database, names); err != nil {
				return err
			}
		}
	}
	return nil
}
