// Package millracev1 is the API of Millrace for programs that speak gRPC: the messages and services of the .proto files
// beside it, as Go code. docs/build/api.md shows how to use it.
//
// All but this file is generated, and a test fails as long as it is stale.
//
// Imported by clients and by server/web/api. Imports nothing of Millrace.
package millracev1

//go:generate go test . -run TestGeneratedCodeIsNotStale -update
