// Package marks has the context values by which the library's packages inform each other. Unlike an
// optional interface, a context passes through the brokers and middleware that wrap others.
//
// Only the packages of messaging import it. It imports the standard library only.
package marks
