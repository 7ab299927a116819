// Package millracetest runs the real server inside a test, on an in-memory disk. The server starts within milliseconds.
//
// Imported by tests only. It imports server, storage/vfs and internal/testing/inprocess.
package millracetest
