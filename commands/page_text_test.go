package commands_test

const pageMark = "<!-- Written by \"go generate ./commands\" from the command table. Do not edit. -->\n\n"

const pageIntroduction = `# Commands

These commands of Redis are here, and do what they do in Redis 7.4, down to the texts of errors. The
[manual of Redis](https://redis.io/docs/latest/commands/) explains them, and so does a node: ` + "`COMMAND DOCS XADD`" + `.

Those in *italics* [differ in something](../moving/differences.md#command-by-command). A number is the version of Redis that a newer one is from.
There are also [commands that only Millrace has](own-commands.md), and [those that it lacks](../moving/differences.md#missing-commands).
`

const pageMissing = `# Differences from Redis

A program that was written for Redis 7.4 runs with Millrace as it is, unless it needs something on this page.
[Job queues](job-queues.md) and [locks](locks.md) were tried.

## Missing commands

`

const pageGeneral = `
Nor are there the types that Redis 8 adds: arrays, JSON, search, time series, vector sets and probabilistic types. ` + "`notify-keyspace-events`" + `
lacks the letters that came with it, as those for fields of hashes. Rules of users may name all missing commands, which grants nothing.

## Starting it as a Redis

    millrace redis-server /etc/redis/redis.conf --port 7000 --appendonly yes

takes the [files and flags of Redis and Valkey](../reference/settings.md#the-arguments-of-redis-server), so the ` + "`command`" + ` of a compose file can stay.
Warnings at the start say what differs, and ` + "`millrace config from redis.conf`" + ` shows it before. Above all:

- Without ` + "`bind`" + ` it listens only on 127.0.0.1, except in the image.
- It stays in the foreground, and logs to the standard error output.
- It keeps all data on disk, whatever ` + "`save` and `appendonly`" + ` say. It loads no dump.rdb: [import](data.md) that.
- It evicts nothing, loads no modules, and is no replica, no Sentinel and no part of a Redis Cluster.

## What an OK means

The change is [synced to disk](../reference/guarantees.md), also after ` + "`CONFIG SET appendonly no`" + `, which changes nothing.

## Memory

Nothing is evicted. Past ` + "`maxmemory`" + `, commands that may need more memory get OOM: a cache needs deadlines for its keys. DEL, FLUSHALL and XTRIM
free memory in the background, whatever their options say.

## How scripts run

- Clients wait while a script runs, and never get BUSY. After 1,000,000,000 steps, some 1 to 10 s, it ends with an error.
- TIME, RANDOMKEY and math.random return the same on every replica, and os.clock counts steps.
- Commands about the node return only what is true on all nodes: INFO and COMMAND are short, MEMORY USAGE is an estimate from the value alone,
  and PUBSUB NUMSUB returns 1 for each channel, as it may have subscribers.
- redis.log writes at most 100 lines, when the script has ended, to the log of the node that the client is connected to.
- With several partitions, a script can access only keys in the partition of its first key. Other partitions go on meanwhile.

## Users

ACL rules are those of Redis. All nodes have the same [users](../run/security.md#users), and keep them without ACL SAVE. Valkey's rules that
limit a user to some databases are refused.

## Cursors

A cursor of SCAN, HSCAN, SSCAN or ZSCAN stays good for ever, and what is there all the time is returned once. One call looks at 10,000 keys or
elements at most, whatever COUNT says.

## Clocks and expiry

Each partition has a clock that never goes back. It decides on deadlines, idle times and the IDs of ` + "`XADD *`" + `. No client sees a key past its
deadline. When the system's clock is set, the partition's runs a tenth faster or slower until it is right again. A restart takes the system's
clock as it is.

When an XREADGROUP finds nothing new, the time at which the consumer was seen is logged within ten seconds. After a crash, and on other nodes
of a cluster, it may be that much older.

## Order on a connection

Replies come in the order of the commands. PUBLISH and SPUBLISH run when all earlier commands of their connection are answered. So do commands
about subscriptions, users, other clients and the node, and later commands wait for them.

## Several partitions

This concerns only nodes with more than one [partition](../run/partitions.md). A key is in the partition of its hash slot
(CRC16 and hash tags, as in Redis Cluster). What a command does in one partition happens at one moment.

| commands | keys in several partitions |
|---|---|
| DEL, UNLINK, EXISTS, TOUCH, MGET | work. Each partition answers for its own keys |
| DBSIZE, KEYS, SCAN, RANDOMKEY, FLUSHALL, FLUSHDB, SWAPDB | are for all partitions. Each has a moment of its own |
| XREAD, XREADGROUP | work, with the exceptions below |
| WATCH, transactions, all other commands with several keys | get ` + "`-CROSSSLOT`" + `. So do transactions with a command for all partitions |

Give keys that belong together the same hash tag: without one they may be in one partition by chance.

XREAD and XREADGROUP answer as if all streams were in one partition, except that

- the entries of different partitions are not from one moment, and an XREAD with BLOCK may return what came to two of them at the same time;
- when a group is deleted or a disk is full while an XREADGROUP runs, that is an error only if nothing was delivered. What was delivered is always
  in the reply;
- an XREADGROUP with BLOCK that finds other consumers faster goes to the end of the line;
- later commands of the connection wait for the XREADGROUP.

## Command by command

Small differences on which no program should depend are left out.
`

const pageOwnIntroduction = `# Commands that only Millrace has

Any Redis client can send them, by its call for commands that it does not know. The examples show replies as JSON, with ` + "`...`" + ` for parts that are
left out. ` + "`COMMAND DOCS XQ.SET`" + ` also says how long a command takes.

## Work queues

[Work queues](../build/queues.md) shows these at work. In the examples the worker ` + "`w1`" + ` has the job ` + "`1-0`" + `.
`

const pageOwnQueues = `
### Figures of a queue

XQ.INFO returns ` + "`length`, `bytes`, `scheduled`, `next-scheduled` (Unix ms) and `settings` of the stream, and `groups`" + ` with these:

| figure of a group | is |
|---|---|
| ` + "`lag`, `lag-bytes`, `lag-ms`" + ` | the jobs that nobody was given yet, their bytes, and the age of the oldest |
| ` + "`pending`" + ` | the jobs that were given or put back, and are not done |
| ` + "`in-flight`" + ` | of these, the jobs that a worker has |
| ` + "`held`, `waiting`" + ` | those that wait for their next attempt, and those that ORDERBY holds back. The rest can be had at once |
| ` + "`oldest-ms`" + ` | the age of the oldest pending job |
| ` + "`deliveries`, `redeliveries`, `acked`, `dead`" + ` | how many there were since the group was made |
| ` + "`consumers`, `settings`" + ` | the number of workers, and what XQ.SET took |

### Other commands on a queue

All commands for streams work on a queue, too. In a group with ACKWAIT these do something else than in a plain group:

| command | difference |
|---|---|
| ` + "`XREADGROUP ... CLAIM`" + ` | ACKWAIT decides, not the time behind CLAIM |
| ` + "`XREADGROUP`" + ` with an ID | Jobs that were given too often become dead letters here, too |
| ` + "`XAUTOCLAIM`" + ` | takes only what XREADGROUP would give now |
| ` + "`XCLAIM`" + ` | also takes what is held or was given too often, but nothing that waits for ORDERBY |
| ` + "`XNACK`" + ` | does what XQ.NACK does, whichever worker has the job |
| ` + "`XGROUP DELCONSUMER`" + ` | The jobs of the worker go to others, and are not dropped |
| ` + "`RENAME`, `COPY`, `RESTORE`" + ` | keep settings and scheduled jobs. With DEADLETTER the new key needs the hash slot of the dead letters, and can't be theirs |

COPY and RESTORE of a queue with DEADLETTER need the right to write the dead letters, as XQ.SET does.
`

const pageOwnCluster = `
## Nodes and clusters

` + "`millrace cluster`, `millrace top` and `millrace backup`" + ` call these from a shell, and the [console](../run/console.md) from a browser.
`
