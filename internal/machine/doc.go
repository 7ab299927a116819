// Package machine reports the machine resources that are available to this process, and its CPU time.
//
// Used by server and its packages. It imports no other package of Millrace.
package machine
