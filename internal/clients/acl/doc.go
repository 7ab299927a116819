// Package acl implements access control lists: which commands, keys and channels a user may access, and which passwords authenticate
// the user. It parses and formats the rule syntax of ACL SETUSER.
//
// Invariants:
//
//  1. A User is immutable. With returns a modified copy, or an error and no copy.
//  2. String describes a user completely, and Parse restores an equal user from that text.
//  3. Passwords are stored only as SHA-256 hashes.
//  4. A selector allows a command with all its keys and channels, or not at all. A command is allowed if any one selector allows it.
//
// The package identifies commands by their numbers in a Catalog. It does no I/O and reads no clock. Imported by commands.
package acl
