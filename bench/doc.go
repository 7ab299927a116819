//go:build linux

// The bench command measures every performance claim that Millrace makes:
//
//	go run ./bench                     the report for users (headlines.go), in about an hour on 2 cores
//	go run ./bench -write docs         the same, and docs/benchmarks.md with its picture
//	go run ./bench -list               the names and goals of all cases
//	go run ./bench -case xadd/always   the cases that match the expression, with their rounds and goals
//	go run ./bench -faults . -rounds 3 availability under disk and network faults (faults.go), beside etcd
//	go run ./bench -delays . -rounds 3 latency with slow syncs and links (delays.go), beside etcd
//
// It builds and starts Millrace and, if they are installed, redis-server, valkey-server, kvrocks, nats-server and rabbitmq-server. They listen on free
// ports of 127.0.0.1 and store their data on the same disk. Each server runs the same workload, in alternating rounds. Only the ratios within
// one run are meaningful: absolute numbers vary between machines and over time.
//
// A case is fair only if it
//
//  1. runs each server with its default settings, except for the durability mode;
//  2. reads every reply, and ends the run on an error (the tiered/... cases count OOM errors instead);
//  3. checks at the end of a round that the server holds what was acknowledged
//     (XLEN, XPENDING);
//  4. checks by Millrace's counters, in mode always, that each write to the log
//     was synced;
//  5. stores JSON events or random bytes that differ from entry to entry (package payload);
//  6. runs for at least five seconds after a warm-up, or for a gigabyte.
//
// The cluster/... cases run three nodes on this machine. They compare Millrace in mode always with a JetStream stream that has three
// replicas and syncs either before it acknowledges (sync_interval: always) or after (its default). In these cases the acknowledged
// entries are counted through each node. Rule 4 is checked on each node, and a majority must have synced during the round. A cluster
// is started once and runs until the benchmark exits.
//
// cluster/queue compares a work queue with a quorum queue of RabbitMQ 4 or later, whose cluster is stopped after the case. PATH must have
// Erlang's programs and the installation's own rabbitmq-server, not the wrapper of a system service.
//
// The spread/... cases start clusters in which each partition is replicated on only some nodes. Because all nodes share this machine,
// spread/grow reports not the measured rate but the rate at which the busiest node would saturate its CPU.
//
// The bytes/... cases write and read a gigabyte of large values. Their client copies and parses none
// of the values, because it shares the cores with the server.
//
// The long/... cases send 3.2 million commands to a new server, so that cold entries move to disk
// and snapshots are taken. Most other cases end before that.
//
// The pipeline/... cases send pipelines of 100 units, such as transactions, on one connection.
// Each round also measures a reference: the same commands without MULTI or BLOCK.
//
// The clients/... cases run client libraries and job queues with their default settings and many
// concurrent callers. Their programs are in the directory clients, which is a separate module. A
// case is skipped if its language or library is not installed. The servers share the cores with
// the program, so the table shows the CPU time of both.
//
// The library/... cases compare the Go library on Millrace with asynq on Redis, through package
// messaging and through typed jobs. A worker that stalls is stopped after 20 s. library/river/...
// compares typed jobs with River on PostgreSQL, which syncs each commit. Its program is the separate
// module river, and has the smallest FetchCooldown, as the default would limit the rate.
//
// The limit/... cases measure the upper bound set by the client and the disk, using a no-op server (bare.go), and the CPU time
// of the Raft library alone (bareraft.go).
//
// The api/... cases compare the API with the Redis port of the same binary, and with an echo service that shows the overhead of gRPC
// alone. The echo service is this program, started with -echo.
//
// The benchmark requires Linux (/proc, epoll, seccomp, netlink and direct I/O), so each file has that build constraint.
package main
