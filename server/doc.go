// Package server opens a complete node: that of package assembly, with the HTTP server and with support for buckets. The millrace
// binary and programs that embed Millrace use it. A test that needs neither imports assembly, which links far less.
//
// Imported by cmd/millrace and examples/shop.
package server
