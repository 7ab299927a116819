// Package clip shortens text without splitting a UTF-8 character.
//
// The package does no I/O. Imported by the packages that store or show a bounded part of a user's text.
package clip
