// Package standalone tests one process from the outside: startup, connections, limits, users, pub/sub,
// tracking, WATCH and the commands for operators. Many tests also run against Redis.
//
// # Manual mutation tests
//
// When you change one of these tests, check that it fails with these bugs:
//
//	EXEC does not check watches                               TestWatch
//	WATCH compares whether a key exists, not its version      TestWatch
//	SCAN's cursor is one too high                             TestScanWhileKeysComeAndGo
//	a closed connection keeps its subscriptions               TestDifferential, TestEndedConnectionIsGone
package standalone
