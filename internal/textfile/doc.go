// Package textfile converts text as editors save it to UTF-8: with a byte-order mark, in UTF-16 or
// UTF-32, or with Windows or classic Mac line endings.
//
// Invariants:
//
//  1. Only a byte-order mark selects an encoding. None is guessed.
//  2. Invalid input never becomes valid text.
//
// Only Read and ReadPEM do I/O. Imported by the packages that read settings, certificates, keys,
// passwords, request bodies and the input of millrace produce.
package textfile
