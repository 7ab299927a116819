// Package expression evaluates the expressions of a route. The language is that of github.com/expr-lang/expr, whose parser and type
// checker it uses. The evaluator is our own, because that of expr calculates with float64 and has no resource limits.
//
// Invariants:
//
//  1. Numbers are exact: they are stored as strings, and calculated as rationals. So 19.99 * 100 is 1999, and an ID above 2^53 is
//     preserved.
//  2. An evaluation terminates, and uses memory in proportion to the message. Exceeding the budget is an error (meter.go).
//  3. Errors include the column, and never contain a value from the message.
//  4. A result never has U+FFFD in place of bytes of the message; that is an error instead (binary.go).
//
// Used by messaging/bridge. It imports messaging.
package expression
