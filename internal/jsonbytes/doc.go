// Package jsonbytes encodes and decodes arbitrary user bytes as JSON, in a form that is human-readable and lossless.
//
// Imported by server/web/api, export and the subcommands, which therefore produce the same JSON.
package jsonbytes
