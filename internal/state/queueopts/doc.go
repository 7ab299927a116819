// Package queueopts is the table of queue settings: the options of XQ.SET for a stream and for a
// consumer group. The server's parser, the flags, the API's mapping, the console's forms and the
// reference are derived from it.
//
// The order of the rows is replicated behavior: XQ.INFO lists settings in it, and it decides which
// of several errors a script gets. The ranges and prerequisites of a released row never change.
//
// The package imports only the feature levels. Packages from commands upward import it.
package queueopts
