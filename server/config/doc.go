// Package config knows every setting of a node: its name, type, default and effect, and when a
// change takes effect. Each setting is declared once, as one value of the table in settings.go.
// Flags, environment variables, YAML file, sample file, docs/reference/settings.md and the names in
// CONFIG GET and SET all follow from that value.
//
// Load merges the four sources into a Config with typed fields: a flag beats the environment, the
// environment beats the file, and the file beats the default. Live is the Config of a running node.
// CONFIG SET changes it, and code that must act on a change registers a hook. LoadRedisServer makes a
// Config of the arguments of redis-server instead.
//
// Invariants:
//
//  1. A *Config that Live has handed out never changes: a change makes a new one.
//     Any goroutine may read it, and keep it as long as it needs one consistent
//     configuration.
//  2. An unknown flag, an unknown variable MILLRACE_* or an unknown key in the file
//     stops the start. A misspelt fsync must not leave a node with the default.
//  3. Live.Set changes all pairs or none. When a hook refuses, the hooks before it
//     get the old values again, and no reader has seen the new ones.
//  4. The text of a value, read again, gives the same value, both in the form of a
//     file and in that of CONFIG. So a client may restore what it saved.
//  5. Redis' error texts of CONFIG SET are reproduced to the byte, as clients and the
//     Redis test suite compare them.
//
// It never opens the data folder, starts no goroutine, and knows no command. It may be imported by
// server, cmd/millrace and tests of whole nodes.
package config

//go:generate go test . -run TestPage -update
