// Package xq is the typed client for Millrace's own commands. It builds their arguments and decodes
// their RESP2 replies, with package xqreply for those that the Go library also reads. The caller
// supplies the connection, and package errcode recognizes the errors.
//
// A command that only one caller sends, or that the console shows as text before sending it, needs no method.
//
// A result is the zero value if the server replies with an error.
//
// Imported by the command line, the API, the console and the import.
package xq
