package commands_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

func TestPageIsNotStale(t *testing.T) {
	table := commandstest.Table()
	for name, want := range map[string]string{
		"reference/commands.md":     pageCommands(table),
		"reference/own-commands.md": pageOwn(t, table),
		"moving/differences.md":     pageDifferences(table),
	} {
		path := filepath.Join("..", "docs", filepath.FromSlash(name))
		// The transcript tests define this flag.
		if update := flag.Lookup("update"); update != nil && update.Value.String() == "true" {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		got, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if string(got) != want {
			t.Errorf("%s is stale; write it again: go generate ./commands", path)
		}
	}
}

// pageCommands returns the page of all commands that Redis also has.
func pageCommands(t *commands.Table) string {
	var b strings.Builder
	b.WriteString(pageMark + pageIntroduction)
	for _, g := range pageGroups {
		if g.group == "queue" {
			continue
		}
		var names []string
		for _, c := range ofGroup(t, g.group) {
			names = append(names, marked(c))
		}
		fmt.Fprintf(&b, "\n**%s**: %s\n", g.title, strings.Join(names, ", "))
	}
	return b.String()
}

// marked returns a command's name, annotated with what a user should know before calling it.
func marked(c *commands.Command) string {
	name := c.Title()
	if c.Differences != "" {
		name = "*" + name + "*"
	}
	if strings.HasPrefix(c.Since, "8.") {
		name += " (" + strings.TrimSuffix(c.Since, ".0") + ")"
	}
	return name
}

// pageGroups are the groups of commands, in the order of the pages.
var pageGroups = []struct{ group, title string }{
	{"stream", "Streams"}, {"queue", "Work queues"}, {"generic", "Generic"}, {"string", "Strings"}, {"bitmap", "Bitmaps"}, {"hyperloglog", "HyperLogLogs"}, {"geo", "Geospatial"},
	{"list", "Lists"}, {"hash", "Hashes"}, {"set", "Sets"}, {"sorted-set", "Sorted sets"}, {"transactions", "Transactions"},
	{"pubsub", "Pub/Sub"}, {"connection", "Connection"}, {"server", "Server"}, {"cluster", "Clusters"}, {"scripting", "Scripting"},
}

// ofGroup returns the commands of a group, sorted by name, with containers replaced by their subcommands. It omits MILLRACE, which has
// its own page, and HELP, which every container has.
func ofGroup(t *commands.Table, group string) (list []*commands.Command) {
	for _, c := range t.Commands() {
		if c.Group != group || c.Name == "millrace" {
			continue
		}
		if len(c.Sub) == 0 || c.Serve != nil || c.Differences != "" {
			list = append(list, c)
		}
		for _, sub := range c.Sub {
			if sub.Name != "help" {
				list = append(list, sub)
			}
		}
	}
	slices.SortFunc(list, func(a, b *commands.Command) int { return strings.Compare(a.Title(), b.Title()) })
	return list
}

const pageMark = "<!-- Written by \"go generate ./commands\" from the command table. Do not edit. -->\n\n"

const pageIntroduction = `# Commands

Millrace supports the Redis commands below. They behave as in Redis 7.4, including their error messages. For details, see the
[Redis documentation](https://redis.io/docs/latest/commands/), or ask a node: ` + "`COMMAND DOCS XADD`" + `.

Commands in *italics* [differ from Redis](../moving/differences.md#command-by-command). A number gives the Redis version that introduced a newer command.
See also [Millrace-specific commands](own-commands.md) and [unsupported commands](../moving/differences.md#missing-commands).
`

const pageMissing = `# Differences from Redis

Applications written for Redis 7.4 run unchanged on Millrace, unless they depend on something on this page.
[Job queue](libraries.md#job-queues) and [lock](libraries.md#locks-and-rate-limits) libraries have been tested. go-redis before 9.2 may [need a setting](../run/clients.md#older-client-libraries).

## Missing commands

`

const pageGeneral = `
The Redis 8 data types are not supported: arrays, JSON, search, time series, vector sets and probabilistic types. ` + "`notify-keyspace-events`" + `
lacks the flags added in Redis 8, such as those for hash fields. ACL rules may name missing commands, but grant nothing for them.

## Replacing redis-server

    millrace redis-server /etc/redis/redis.conf --port 7000 --appendonly yes

This accepts [Redis and Valkey configuration files and flags](../reference/settings.md#redis-server-arguments), so a Compose file can keep
its ` + "`command`" + `. Startup warnings list the differences; ` + "`millrace config from redis.conf`" + ` previews them. Most importantly, Millrace:

- listens only on 127.0.0.1 unless ` + "`bind`" + ` is set, except in the container image;
- runs in the foreground and logs to standard error;
- persists all data, regardless of ` + "`save` and `appendonly`" + `. It does not load dump.rdb: [import](data.md) the file;
- cannot run as a Redis replica or Redis Cluster node. SENTINEL is served on [its own port](../run/clients.md#sentinel).

## Durability and memory

An acknowledged write is [fsynced to disk](../reference/guarantees.md) by default. ` + "`CONFIG SET appendonly no`" + ` has no effect.

Keys are never evicted. Above ` + "`maxmemory`" + `, commands that may use more memory fail with OOM, so a cache must set TTLs. DEL, FLUSHALL and XTRIM
always free memory in the background.

## How scripts run

- Clients wait while a script runs, and never receive BUSY. A script fails at its [step limit](../reference/limits.md#scripts-and-users).
- TIME, RANDOMKEY and math.random return the same values on every replica, and os.clock is derived from the step count.
- Server commands return only what is identical on all nodes: INFO and COMMAND are abridged, MEMORY USAGE is estimated from the value alone,
  and PUBSUB NUMSUB always returns 1, because a script cannot see whether a channel has subscribers.
- As in Lua 5.1, the constants 0 and -0 of one function both get the sign of the first. Unlike there, a constant that is a whole condition
  counts too, so 1/0 is -inf after "if -0 then".
- redis.log writes at most 100 lines, after the script finishes, to the server log of the client's node.
- With multiple partitions, a script can access only keys in the partition of its first key, and its KEYS, SCAN and DBSIZE cover only
  that partition. Other partitions are not blocked.

## Command ordering

PUBLISH can run after later commands of its [pipeline](../reference/guarantees.md#pipelines). In [some cases](../reference/guarantees.md#blocked-clients), a later
command can take the data for which a client is blocked.

In a cluster, blocked clients are served in order of arrival only within each node. A list with BLPOP is therefore an unfair mutex: the clients of one node
can take it repeatedly while those of another wait.

## Users

ACL rules work as in Redis. [Users](../run/security.md#users) are replicated to all nodes and persist without ACL SAVE. Valkey's
per-database ACL rules are rejected.

## Cursors

SCAN, HSCAN, SSCAN and ZSCAN cursors never expire. An element that exists throughout the iteration is returned exactly once. One call examines at most
10,000 keys or elements, regardless of COUNT.

## Clocks and expiry

Each partition has a [monotonic clock](../run/cluster.md#clocks), which determines expiration, idle times and ` + "`XADD *`" + ` IDs. Clients never see an expired key.

When XREADGROUP finds no new entries, the consumer's seen time is logged within ten seconds. After a crash, and on other nodes, that time can be
up to ten seconds stale.

## Multiple partitions

This section applies only with more than one [partition](../run/partitions.md). A key's hash slot determines its partition
(CRC16 and hash tags, as in Redis Cluster). Commands are atomic within each partition.

| commands | behavior across partitions |
|---|---|
| DEL, UNLINK, EXISTS, TOUCH, MGET | Supported. Each partition handles its own keys |
| DBSIZE, KEYS, SCAN, RANDOMKEY | Cover all partitions, but not atomically |
| FLUSHALL, FLUSHDB, SWAPDB, SCRIPT FLUSH, and commands that change functions | Change all partitions or none, even after a crash |
| XREAD, XREADGROUP | Supported, with the exceptions below |
| BLPOP, BRPOP, BLMPOP, BZPOPMIN, BZPOPMAX, BZMPOP | Supported. The elements come from one partition |
| WATCH, transactions, all other multi-key commands | Fail with ` + "`-CROSSSLOT`" + `, as do transactions with a command that covers all partitions |

Commands that flush, swap or change functions run one at a time, and need every partition to accept writes. One that waits 10 seconds for its turn fails
with TRYAGAIN. A flush or swap delays all other commands by about four commits, or by 3 seconds if its node crashes. After that, a partition that has not
learned the outcome rejects writes with TRYAGAIN.

If a partition fails during such a command, or during DEL or UNLINK, and others may have changed, the reply is UNCERTAIN.

Give related keys the same hash tag, or use an [unsharded database](../run/partitions.md#unsharded-databases). Otherwise they share a partition only by chance.

XREAD and XREADGROUP behave as if all streams were in one partition, except that:

- partitions are not read at the same instant, and XREAD with BLOCK may return entries that arrived at two partitions simultaneously;
- if a group is deleted or a disk fills during XREADGROUP, the command fails only if nothing was delivered. Delivered entries are always
  in the reply;
- if another consumer takes the entries first, a blocked XREADGROUP loses its place among the waiting clients;
- later commands on the connection wait for XREADGROUP.

## Command by command

Minor differences that no application should depend on are omitted.
`

const pageOwnIntroduction = `# Millrace-specific commands

Millrace adds commands for work queues and administration. Send them with your Redis client's method for raw commands. The examples show replies
as JSON, with ` + "`...`" + ` for omitted parts. ` + "`COMMAND DOCS XQ.SET`" + ` also shows a command's time complexity and first release.

## Commands by task

TASKS

## Easily confused words

| word | where | meaning |
|---|---|---|
| waiting | the state in XQ.JOB and XQ.JOBS | The group has yet to deliver the job. XQ.INFO counts it as ` + "`lag`" + `, or as ` + "`pending`" + ` after a redrive |
| | the field of XQ.INFO | A redriven job that ORDERBY still blocks |
| | counts of jobs in the libraries | Jobs that are ready to run, including retries that are due |
| compact | the setting COMPACTBY | [Keep the latest entry for each key](../build/keyed-streams.md#compaction), continuously |
| | MILLRACE COMPACT | [Erase deleted entries from the disks](../run/storage.md#erasing-data), once |
| cancel | XQ.ABORT | Cancel a job that is in the stream, by its ID |
| | XQ.CANCEL | Cancel a scheduled entry, by its name |
| | MILLRACE CANCEL | Stop a split or merge of partitions |

## Work queues

[Work queues](../build/queues.md) shows how to use these commands. In the examples, consumer ` + "`w1`" + ` owns job ` + "`1-0`" + `.
`

const pageOwnQueues = `
### Queue statistics

XQ.INFO returns the stream's ` + "`length`, `bytes`, `scheduled`, `next-scheduled`" + ` (Unix ms) and ` + "`settings`, and `groups`" + ` with these fields:

| field | meaning |
|---|---|
| ` + "`lag`, `lag-bytes`, `lag-ms`" + ` | jobs not yet delivered, their size, and the age of the oldest |
| ` + "`pending`" + ` | jobs delivered or redriven, and not yet acknowledged |
| ` + "`in-flight`" + ` | pending jobs that a consumer owns |
| ` + "`held`, `waiting`" + ` | pending jobs waiting for a retry, and redriven ones that ORDERBY blocks |
| ` + "`parked`" + ` | pending jobs that have [failed permanently](../build/queues.md#parked-jobs). The other pending jobs are ready for redelivery |
| ` + "`backlog` | the unfinished work: `lag` + `pending` - `held` - `parked`; during a pause, `in-flight`" + ` |
| ` + "`runnable` | the work to scale on: the part of `backlog`" + ` that has a consumer, or would get one if there were enough. It is at least 1 while jobs wait only for a rate, and at most 1 with EXCLUSIVE. On a topic, that holds for each shard |
| ` + "`runnable-by-type` | a map from the [job type](../build/delivery-rules.md#job-types) to its `runnable`, for the 100 types that have the most. It is empty until a read has named `TYPES`, and counts a new job within a second" + ` |
| ` + "`lag-blocked` | the part of `lag`" + ` whose values are held back by ORDERBY, KEYLIMIT or KEYRATE |
| ` + "`oldest-ms`" + ` | the age of the oldest pending job |
| ` + "`deliveries`, `redeliveries`, `acked`, `dead`" + ` | totals since the group was created |
| ` + "`consumers`, `settings`" + ` | the number of consumers, and the XQ.SET options |
| ` + "`skipped`, `expired`" + ` | the entries that FILTER has rejected, and the dead letters that EXPIRE has caused |
| ` + "`missed`" + ` | an upper bound on the entries that retention [deleted before the group had finished them](../build/queues.md#missed-entries) |
| ` + "`paused`, `paused-until`" + ` | 1 during a pause, and its end (Unix ms, or 0 for none) |
| ` + "`blocked-by` | why nothing is deliverable: `paused`, `rate`, `maxinflight`, `keys` (every value is at its limit), `backoff` or `inflight`" + ` (with EXCLUSIVE), or empty |
| ` + "`owner`, `epoch`" + ` | with EXCLUSIVE, the latest owner, and the number of owners so far |
| ` + "`history-jobs`, `history-bytes`" + ` | the finished jobs that have a record, and what all records count against HISTORYBYTES |
| ` + "`history-since`" + ` | how far back the history reaches: when its oldest job finished (Unix ms, or 0 for none). For a topic, the latest such time of its shards |

### Other commands on a queue

All stream commands work on a queue. These behave differently in a group with ACKWAIT:

| command | difference |
|---|---|
| ` + "`XREADGROUP ... CLAIM`" + ` | Uses ACKWAIT instead of the CLAIM idle time |
| ` + "`XREADGROUP`" + ` with an ID | Also dead-letters jobs that have reached the delivery limit |
| ` + "`XAUTOCLAIM`" + ` | Claims only jobs that XREADGROUP would deliver now |
| ` + "`XCLAIM`" + ` | Also claims held jobs, but not waiting ones. It keeps the order of ORDERBY and EXCLUSIVE, skips parked jobs, and dead-letters a job at the delivery limit, unless it has the idle time 0, FORCE or JUSTID |
| ` + "`XNACK`" + ` | Works like XQ.NACK, regardless of which consumer owns the job |
| ` + "`XGROUP DELCONSUMER`" + ` | Redelivers the consumer's jobs instead of dropping them |
| ` + "`RENAME`, `COPY`, `RESTORE`" + ` | Preserve settings and scheduled jobs. With DEADLETTER, the new key must share the dead-letter stream's hash slot, and cannot be that stream |

If a queue has DEADLETTER, COPY and RESTORE require write permission on the dead-letter stream, as XQ.SET does. They also require read
permission on the new key, as does RENAME.
`

const pageOwnCluster = `
## Nodes and clusters

` + "`millrace cluster`, `millrace top`, `millrace backup`" + ` and the [console](../run/console.md) use these commands. "This node" is the node that receives the command.
[Clustering](../run/cluster.md) and [Partitions](../run/partitions.md) have the procedures and their rules.
`

// pageOwn returns the page with the commands that Redis lacks.
func pageOwn(t *testing.T, table *commands.Table) string {
	examples := map[string]string{}
	for _, dir := range []string{"", "cluster_redirect", "node"} {
		transcript, err := commandstest.Read(filepath.Join("testdata", dir, "own_commands.txt"))
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range transcript.Sections {
			examples[s.Name] = s.Example()
		}
	}
	var b strings.Builder
	b.WriteString(pageMark + strings.Replace(pageOwnIntroduction, "TASKS\n", pageTasks(t, table), 1))
	for _, c := range ofGroup(table, "queue") {
		pageCommand(&b, c, examples)
	}
	b.WriteString(pageSettings() + pageOwnQueues + pageOwnCluster)
	for _, c := range table.Lookup([]byte("millrace")).Sub {
		if c.Name != "help" {
			pageCommand(&b, c, examples)
		}
	}
	for name := range examples {
		if name != "" && !strings.Contains(b.String(), "\n### "+name+"\n") {
			t.Errorf("own_commands.txt has a section %s, which is no command of the page", name)
		}
	}
	return b.String()
}

// pageSettings returns the reference of the options of XQ.SET.
func pageSettings() string {
	var b strings.Builder
	b.WriteString("\n### Queue settings\n\nXQ.SET and XQ.ALTER accept these settings in any order. Only FILTER can be repeated. Times are in milliseconds.\n" +
		"An exclusion is listed with only one of its two settings. [XQ.SET](#xqset) has further limits.\n" +
		"Some settings [differ on a topic](../build/topics.md#queue-settings).\n" +
		"[Queue settings](../build/queues.md#queue-settings) explains each setting, with its default and its names in the clients.\n")
	for i, table := range []queueopts.Table{queueopts.Stream, queueopts.Group} {
		fmt.Fprintf(&b, "\n| %s setting | range | needs |\n|---|---|---|\n", []string{"stream", "group"}[i])
		for _, o := range table {
			fmt.Fprintf(&b, "| %s |\n", strings.Join(settingCells(o), " | "))
		}
	}
	return b.String()
}

func settingCells(o *queueopts.Option) []string {
	syntax := o.Token
	var ranges, needs []string
	add := func(to *[]string, applies bool, text string) {
		if applies {
			*to = append(*to, text)
		}
	}
	for _, v := range o.Values {
		syntax += " " + cmp.Or(v.Name, string(v.Kind))
		add(&ranges, v.Max == queueopts.NoLimit, fmt.Sprint(v.Min, " or more"))
		add(&ranges, v.Max > 0 && v.Max < queueopts.NoLimit, fmt.Sprint(v.Min, " to ", v.Max))
	}
	add(&needs, o.Queue, "ACKWAIT")
	add(&needs, o.Needs != nil, strings.Join(o.Needs, " or "))
	add(&needs, o.Excludes != nil, "no "+strings.Join(o.Excludes, " or "))
	add(&needs, o.PerShard, "on a topic, PERSHARD")
	return []string{
		"`" + strings.TrimSpace(syntax) + "`", strings.Join(ranges, "; "), strings.Join(needs, "; "),
	}
}

func pageCommand(b *strings.Builder, c *commands.Command, examples map[string]string) {
	fmt.Fprintf(b, "\n### %s\n\n", c.Title())
	fmt.Fprintf(b, "    %s\n", strings.ReplaceAll(c.Syntax, " | "+c.Title(), "\n    "+c.Title()))
	fmt.Fprintf(b, "\n%s\n", strings.TrimSpace(c.Summary+" "+c.Differences))
	if example := examples[c.Title()]; example != "" {
		b.WriteString("\n" + example)
	}
}

// pageDifferences returns the page on the differences that a program written for Redis may notice.
func pageDifferences(t *commands.Table) string {
	var b strings.Builder
	b.WriteString(pageMark + pageMissing)
	for _, r := range commands.Absent() {
		var absent []string
		for _, n := range strings.Fields(r.Names) {
			title := strings.ReplaceAll(n, "|", " ")
			if t.Named(words(title)) == nil {
				absent = append(absent, strings.ToUpper(title))
			}
		}
		if len(absent) > 0 {
			fmt.Fprintf(&b, "- %s: %s\n", r.Of, strings.Join(absent, ", "))
		}
	}
	b.WriteString(pageGeneral)
	for _, g := range pageGroups {
		pageGroupDifferences(&b, ofGroup(t, g.group), g.title)
	}
	return b.String()
}

// pageGroupDifferences writes one paragraph for all commands of a group with the same difference.
func pageGroupDifferences(b *strings.Builder, list []*commands.Command, title string) {
	heading := "\n### " + title + "\n"
	for i, c := range list {
		same := func(other *commands.Command) bool { return other.Differences == c.Differences }
		if c.Differences == "" || c.Group == "queue" || slices.ContainsFunc(list[:i], same) {
			continue
		}
		var names []string
		for _, other := range list[i:] {
			if !same(other) {
				continue
			}
			name := other.Title()
			if container, _, is := strings.Cut(c.Title(), " "); is && len(names) > 0 {
				name = strings.TrimPrefix(name, container+" ")
			}
			names = append(names, name)
		}
		fmt.Fprintf(b, "%s\n**%s**: %s\n", heading, strings.Join(names, ", "), c.Differences)
		heading = ""
	}
}
