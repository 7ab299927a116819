// Package logins slows down password guessing by counting failed logins per address.
//
// Imported by commands. It imports no other Millrace package.
package logins
