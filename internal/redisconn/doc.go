// Package redisconn binds a go-redis client to one connection that the caller has opened. The
// subcommands, the import, the console and the API all run their commands through it.
//
// By default go-redis retries commands and replaces connections. A retry can apply a write twice,
// and a new connection has lost its user, database and client address.
//
// Invariants:
//
//  1. A command is sent at most once, and only on the caller's socket. After a failure, the caller
//     opens and authenticates a new connection.
//  2. Only the caller's commands are sent. There is no handshake, so the protocol is RESP2, and the
//     caller sends AUTH itself, also for an empty password.
//  3. An error reply leaves the connection usable.
//  4. No declaration refers to redis.Client, PubSub or Options. The compiler generates 1,500 method
//     wrappers in every package that can reach one of these types, which takes 3 s each time.
//
// Two of go-redis' result types must be avoided. XMessage loses the order and the repeats of fields:
// use Do and Entry. Cmd stops reading an array at a nested error such as OOM, so EXEC needs
// TxPipeline or a Duplex.
//
// Imported by cmd/millrace, internal/xqreply, internal/xqretry, messaging/internal/failover, server/xq, server/migrate/redisimport, server/web/loopback, server/web/console and server/web/api.
package redisconn
