// Package loopback gives clients of protocols other than RESP access to a node. Each client gets an in-process connection and acts as
// a Redis client with its own address and login.
//
// Invariant: a client can do exactly what its user can do with redis-cli, and no more.
//
// Imported by server/web, server/web/console and server/web/api.
package loopback
