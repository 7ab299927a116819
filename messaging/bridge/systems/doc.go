// Package systems opens connections to messaging systems from their addresses.
//
// Invariants:
//
//  1. An address may contain a password, so no error of this package includes it.
//  2. Open does not block: a system that is down is connected to later.
//
// Used by messaging/bridge. It imports messaging and the packages of all systems.
package systems
