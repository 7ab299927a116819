// Package brokertest is the conformance suite that every provider of package messaging passes. Lacks lists what a system does not
// guarantee, which keeps the table in messaging/README.md accurate.
//
// Imported by tests only. It imports messaging.
package brokertest
