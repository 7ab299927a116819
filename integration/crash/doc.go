// Package crash kills, freezes and slows down real processes. The checkers run outside the process,
// and keep their own record of every reply.
//
// # Manual mutation tests
//
// When you change one of these tests, check that it fails with these bugs:
//
//	SET PX counts from the clock of the applying node         TestKillKeepsKeysAndTransactions
//	EXEC skips its last command in every 16th entry           TestKillKeepsKeysAndTransactions
package crash
