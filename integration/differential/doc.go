// Package differential compares the replies of real processes with those of Redis, for random commands
// and for the transcripts of package commands.
//
// The differential test sends deep pipelines that mix transactions, blocking commands and plain
// commands, on one partition and on three (differential_deep_test.go). Whenever a command blocks,
// other connections compare the keys and the published messages, and then feed that command. Some pipelines
// also have large replies under a small output limit, clients that are blocked on their keys, or a
// half-close (differential_variants_test.go).
//
// # What the differential test does not compare
//
// The rules in differences_test.go, each with its reason, exclude:
//
//   - clock-dependent values: idle times, auto-generated IDs, remaining TTLs;
//   - undefined orders: KEYS, SCAN, PUBSUB CHANNELS, UNSUBSCRIBE without names, messages for several patterns, hashes and sets;
//   - the encoding of a collection that has shrunk, and that of small lists and sets, which 7.2 changed;
//   - the encoding of a string after a SETBIT or BITFIELD that changes no bit;
//   - changes in Redis 7.2 to 8.8: lag and inactive in XINFO, implicit creation of consumers, error texts of blocked readers, XREAD +,
//     the arguments that SCAN rejects, the keys that a blocked pop checks when it is woken;
//   - messages that a connection publishes to itself, which follow the reply since 7.4.
//
// Outside deep pipelines, while a client is blocked, other clients' commands are sent one at a time, because in Millrace a blocked reader sees the state after a whole log
// entry, not after each command in it.
//
// # Manual mutation tests
//
// When you change one of these tests, check that it fails with these bugs:
//
//	a closed connection keeps its subscriptions               TestDifferential, TestEndedConnectionIsGone
//	PUBLISH counts pattern subscribers but skips delivery     TestDifferential
//	CLIENT REPLY SKIP sometimes suppresses two replies        TestDifferential
//	RENAME drops the TTL                                      TestDifferential
//	INCRBYFLOAT has 53 bits of precision instead of 64        TestDifferential
package differential
