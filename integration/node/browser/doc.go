// Package browser drives Chromium for the tests of web pages. Its library is slow to compile, so the
// package is empty without the build tag gate.
//
// Imported by tests only.
package browser
