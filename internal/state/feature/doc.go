// Package feature is the table of feature levels: a constant for each behavior that needs one.
//
// Replicas of different versions apply the same log, so each entry carries a level, and code compares it
// with a constant of this package. The value of a released constant never changes. A command that no
// other code checks for declares its level in its own definition.
//
// It imports nothing. Packages from groups upward import it.
package feature
