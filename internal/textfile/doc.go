// Package textfile reads text as people save it: an editor may have put a byte-order mark before it, or written it in
// UTF-16, and its lines may end as on Windows or on an old Mac.
//
// The package does no I/O. Imported by the packages that read settings, certificates, keys and passwords.
package textfile
