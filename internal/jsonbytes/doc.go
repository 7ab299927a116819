// Package jsonbytes encodes and decodes arbitrary user bytes as JSON, in a form that is human-readable and lossless.
//
// Imported by server/web/api and export, which therefore produce the same JSON.
package jsonbytes
