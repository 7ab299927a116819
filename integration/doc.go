// Package integration has the tests that need a whole Millrace: real processes, which are killed and started again, and
// real clients. The package itself is empty.
//
// Client libraries of other languages run as programs in the folder clients. Its README.md has the
// scenario that all of them run.
//
// The checkers run outside of the killed process, and keep their own record of every reply. The flag -heavy selects sizes
// that take minutes or gigabytes. Tests of whole clusters run in parallel, as they mostly wait for elections and for other nodes.
//
// # What the differential test does not compare
//
// Rules in differences_test.go, each with its reason, leave out
//
//   - the clock: idle times, IDs that the server draws, remaining times to live;
//   - undefined orders: KEYS, SCAN, PUBSUB CHANNELS, UNSUBSCRIBE without names, the order of messages for several patterns, hashes and sets;
//   - the encoding of a collection that has shrunk, and that of small lists and sets, which 7.2 changed;
//   - what Redis 7.2 to 8.8 changed: lag and inactive in XINFO, consumers that are made by being named, error texts of
//     blocked readers, XREAD +, what SCAN refuses, which keys a blocked pop checks when it is woken;
//   - messages that a connection sends to itself, which come after the reply since 7.4.
//
// While a client is blocked, commands are sent one by one. In Millrace a blocked reader sees the state after an entry
// of the log, not after each command in it.
//
// # Bugs to try by hand
//
// When you change one of these tests, check that it fails with these bugs:
//
//	SET PX counts from the clock of the node that applies      TestKillKeepsKeysAndTransactions
//	EXEC leaves out its last command in every 16th entry       TestKillKeepsKeysAndTransactions
//	EXEC does not check watches                              TestWatch
//	WATCH compares whether a key exists, not its version     TestWatch
//	SCAN's cursor is one too high                               TestScanWhileKeysComeAndGo
//	a connection that ends keeps its subscriptions             TestDifferential, TestEndedConnectionIsGone
//	PUBLISH counts patterns and does not send to them          TestDifferential
//	CLIENT REPLY SKIP silences two commands now and then       TestDifferential
//	RENAME forgets the deadline                                TestDifferential
//	INCRBYFLOAT has 53 bits instead of 64                      TestDifferential
package integration
