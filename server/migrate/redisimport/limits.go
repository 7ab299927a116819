package redisimport

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/xq"
)

// Limits are the properties of a node that determine what it can import.
type Limits struct {
	Databases   int   // 0 if unknown
	Memory      int64 // total over all nodes; 0 if unlimited or unknown
	Command     int64 // maximum command size
	String      int64 // maximum string size
	Partitioned bool  // the node may reject cross-slot commands
}

// commandOverhead is an upper bound on the size of a command without its key and value.
const commandOverhead = 4 << 10

// LimitsOf reads the limits from a node's settings. If the settings can't be read, it returns the defaults of a cluster.
func LimitsOf(ctx context.Context, conn *redisconn.Conn) Limits {
	get := redis.NewMapStringStringCmd(ctx, "CONFIG", "GET", "cluster-addr", "cluster-max-entry", "proto-max-bulk-len", "databases", "maxmemory")
	var settings struct {
		ClusterAddr string `redis:"cluster-addr"`
		MaxEntry    int64  `redis:"cluster-max-entry"`
		MaxBulk     int64  `redis:"proto-max-bulk-len"`
		Databases   int    `redis:"databases"`
		MaxMemory   int64  `redis:"maxmemory"`
	}
	if conn.Process(ctx, get) != nil || get.Scan(&settings) != nil {
		return Limits{Command: 64 << 20, String: 512 << 20}
	}
	l := Limits{Databases: settings.Databases, Memory: settings.MaxMemory, Command: settings.MaxBulk, String: settings.MaxBulk}
	if settings.ClusterAddr != "" {
		nodes, _ := xq.On(ctx, conn).Nodes() // on error the memory limit is unknown
		l.Memory *= int64(len(nodes))
		l.Command = min(l.Command, settings.MaxEntry)
	}
	return l
}

// isPartitioned reports whether a node may reject a command whose keys span many slots, in any database.
func isPartitioned(ctx context.Context, conn *redisconn.Conn) bool {
	// Database 0 accepts the probe if it is unsharded, although the other databases may not.
	if mode, _ := conn.Do(ctx, "MILLRACE", "DATABASE", 0).Text(); strings.EqualFold(mode, "unsharded") {
		return true
	}
	keys := make([]string, 1024)
	for i := range keys {
		keys[i] = overview.CrossSlotProbe + strconv.Itoa(i)
	}
	return hasCode(conn.Client.SInterCard(ctx, 0, keys...).Err(), errcode.CrossSlot)
}

// hasCode reports whether a reply is an error with one of the codes. It does not unwrap: the error
// of a failed pipeline wraps the reply to an earlier command.
func hasCode(reply any, codes ...errcode.Code) bool {
	err, is := reply.(redis.Error)
	return is && errcode.Is(err, codes...)
}

func (l Limits) checkDatabase(database int) error {
	if database < 0 || l.Databases > 0 && database >= l.Databases {
		return fmt.Errorf("the data uses database %d, but the node has %d databases: start it with --databases %d", database, l.Databases, database+1)
	}
	return nil
}

func (l Limits) checkDatabasesOf(c command) error {
	for _, database := range append(c.otherDatabases(), c.database) {
		if err := l.checkDatabase(database); err != nil {
			return err
		}
	}
	return nil
}

func (l Limits) checkMemory(bytes int64) error {
	if l.Memory > 0 && bytes > l.Memory {
		return fmt.Errorf("the keys need at least %.1f MB of memory, but maxmemory allows %.1f MB: raise maxmemory on the node", float64(bytes)/1e6, float64(l.Memory)/1e6)
	}
	return nil
}

// measured is the result of validating a value.
type measured struct {
	rdb.Measure
	stream *rdb.Stream // nil for other types; kept because reading it again would decode every entry
}

func measureKey(k *rdb.FileKey) (measured, error) {
	if k.Type() != rdb.StreamType {
		m, err := k.Measure()
		return measured{Measure: m}, err
	}
	stream, err := k.Stream()
	if err != nil {
		return measured{}, err
	}
	return measured{stream.Measure(), stream}, nil
}

// admission is the result of checking one key against the node's limits.
type admission struct {
	measured
	memory      int64  // lower bound on the memory that the key needs
	unsupported string // category under which the key is skipped; empty if it can be imported
}

// admit validates a key against the limits. A key that --leave-out can skip is not an error.
func (l Limits) admit(k *rdb.FileKey) (admission, error) {
	if kind := k.Foreign(); kind != "" {
		return admission{unsupported: kind}, nil
	}
	if err := l.checkDatabase(k.Database); err != nil {
		return admission{}, err
	}
	measure, err := measureKey(k)
	if err != nil {
		return admission{}, fmt.Errorf("key %.200q: %w", k.Name, err)
	}
	a := admission{measured: measure, memory: int64(len(k.Name))}
	if k.Type() != rdb.StreamType { // tiered storage can move entries to disk
		a.memory += measure.Bytes
	}
	switch isString := k.Type() == rdb.String; {
	case isString && measure.Largest > l.String:
		a.unsupported = "strings above the node's proto-max-bulk-len"
	case !isString && measure.Largest+int64(len(k.Name))+commandOverhead > l.Command:
		a.unsupported = "values with an element above the node's proto-max-bulk-len or cluster-max-entry"
	}
	return a, nil
}

// unsupported returns the category under which a command is skipped, or "" if the node can run it.
func (l Limits) unsupported(c command) string {
	table := control.NewTable()
	_, unknown := table.Find(c.args)
	switch {
	case isForbidden(table, c.args):
		return c.name + " commands, which an import never runs"
	case unknown != nil:
		return c.name + " commands"
	case c.name == "RESTORE":
		return l.unsupportedRestore(c)
	case int64(c.size()) > l.Command:
		return c.name + " commands above the node's proto-max-bulk-len or cluster-max-entry"
	case l.Partitioned && c.name == "SORT" && readsPatterns(table, c):
		return "SORT commands with BY or GET, which need a node with one partition"
	}
	return ""
}

func (l Limits) unsupportedRestore(c command) string {
	var a admission
	k, err := c.restoredKey()
	if err == nil {
		a, err = l.admit(&k)
	}
	if err != nil {
		return "RESTORE commands with values that Millrace cannot read"
	}
	return a.unsupported
}

func readsPatterns(table *commands.Table, c command) bool {
	patterns := table.Named(c.args).Patterns
	return patterns != nil && len(patterns(c.args)) > 0
}

// isForbidden reports whether the import must not run a command, even if the node would accept it. The import's user may be allowed
// far more than Redis ever writes to an AOF. An unknown command is not forbidden.
func isForbidden(table *commands.Table, args [][]byte) bool {
	c := table.Named(args)
	if c == nil {
		return false
	}
	if _, err := table.Find(args); err != nil {
		return c.Run == nil && c.Sub == nil
	}
	if c.MayBlock != nil && c.MayBlock(args) {
		return true
	}
	return c.Run == nil && !c.In("function") && !c.In("script") && !c.Has(commands.UsesFieldsets)
}
