// Package textfile normalizes text as editors save it: with a byte-order mark, in UTF-16, or with Windows or classic Mac line endings.
//
// Only Read does I/O. Imported by the packages that read settings, certificates, keys, passwords and request bodies.
package textfile
