// Package xqreply decodes the replies of the XQ.* commands, in RESP2 and RESP3, also those of older
// nodes. A field that a reply lacks has its zero value.
//
// Imported by server/xq and its callers, and by the Go library for workers. For the library's sake, it
// imports none of the server's data structures.
package xqreply
