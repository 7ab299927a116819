// Package goredis gives tests a go-redis client without its type. Every package that can reach
// redis.Client, Options, PubSub, Tx or Conn takes 3 s longer to compile (see package redisconn), and
// Client reaches none of them. Tests that need those types call Full or Patient, and pay that time.
//
// Imported by tests only.
package goredis
