// Package expression evaluates the expressions of a route. Their language is that of github.com/expr-lang/expr, whose parser and
// checker read them. The evaluation is our own, as that of expr calculates with float64, and can't be limited.
//
// Invariants:
//
//  1. Numbers are exact: they are texts, and calculated as fractions. So 19.99 * 100 is 1999, and an ID above 2^53 stays as it is.
//  2. An evaluation ends, and takes memory in proportion to the message. What takes more is an error (meter.go).
//  3. Errors name the column, and never contain a value of the message.
//  4. A result never has U+FFFD in place of bytes of the message. That is an error (binary.go).
//
// Used by internal/bridge. It imports messaging.
package expression
