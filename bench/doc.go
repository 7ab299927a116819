// The bench command measures every figure that Millrace claims about its speed:
//
//	go run ./bench                     the report for users (headlines.go), in half an hour on 2 processors
//	go run ./bench -write docs         the same, and docs/benchmarks.md with its picture
//	go run ./bench -list               the names and goals of all cases
//	go run ./bench -case xadd/always   the cases that match the expression, with their rounds and goals
//
// It builds and starts Millrace and, where they are installed, redis-server and nats-server. They
// listen on free ports of 127.0.0.1, and have their data on the same disk. Each does the same work,
// and their rounds alternate. What counts is the ratio within one run: absolute figures differ
// between machines and hours.
//
// A case is fair only if it
//
//  1. runs each server with its default settings, except for the durability mode;
//  2. reads every reply, and ends the run on an error;
//  3. checks at the end of a round that the server holds what was acknowledged
//     (XLEN, XPENDING);
//  4. checks by Millrace's counters, in mode always, that each write to the log
//     was synced.
//
// The cases cluster/... run on three nodes on this machine. They compare a Millrace in mode always
// with a JetStream with three replicas of its stream, which syncs before it acknowledges
// (sync_interval: always) or after (its default). In these cases what was acknowledged is counted
// through each node. Rule 4 is checked on each node, and a majority must have synced during the
// round. A cluster is started once and runs until the bench ends.
//
// The cases spread/... start clusters whose partitions are on some nodes only. As all nodes share this machine, spread/grow does not
// report the rate, but the one at which the busiest node would use all its processor time.
//
// The cases limit/... show how much the client and the disk allow, by a server that does nothing (bare.go).
//
// The cases api/... compare the API with the Redis port of the same binary, and with an echo service, which shows what gRPC
// costs when the server does nothing. That service is the bench itself, started with -echo.
//
// The bench needs Linux, as it reads the memory of processes from /proc.
package main
