// Not a Go package. This file hides node_modules, which contains Go files, from `go test ./...`.
module github.com/millrace-io/millrace/clients/node

go 1.27.0
