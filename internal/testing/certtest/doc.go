// Package certtest generates certificates for tests.
//
// Imported by tests only. It imports nothing of the module.
package certtest
