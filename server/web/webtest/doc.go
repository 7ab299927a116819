// Package webtest replaces the console in tests that use only the API, the metrics and the health
// checks. Their results then stay cached when the console changes.
//
// Imported by tests only.
package webtest
