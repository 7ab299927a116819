// Package errtext finds the message in the error of a job, which often includes a stack trace.
//
// It knows the traces of Node.js, Python, Go and Java, and never fails: unknown text is its own message.
// Imported by the command line and the console.
package errtext
