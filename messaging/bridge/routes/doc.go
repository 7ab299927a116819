// Package routes parses the bridge's configuration file: connections, and the routes between them.
//
// Invariants:
//
//  1. A file is accepted or rejected as a whole. Errors include the line number and, where applicable, the route's name.
//  2. No error contains a password.
//  3. Parsing a file opens no connection.
//
// Used by messaging/bridge and cmd/millrace-bridge. It imports messaging, and the sibling packages expression and systems.
package routes
