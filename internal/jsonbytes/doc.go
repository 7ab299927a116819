// Package jsonbytes writes and reads users' bytes as JSON, in a form that people can read and that loses nothing.
//
// Imported by server/api and export, whose JSON is therefore the same.
package jsonbytes
