// Package redact removes secrets from text that is logged or shown: private keys, and credentials in addresses.
//
// It recognizes secrets by their format, so it also finds secrets that were passed in the wrong place or rejected. A bare password has
// no recognizable format, so the code that accepts one must not print it.
//
// Imported by the programs, commands, server/config, server/observe/diagnostics and server/observe/recorder. It imports nothing of the module.
package redact
