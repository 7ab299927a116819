// Package loadtest is millrace bench: it runs producers and consumers on a stream of its own, and
// then checks every acknowledged entry.
//
// Each entry carries its producer, a sequence number and the time at which it was due. Producers
// never resend, so only the server can duplicate an entry. An entry without a reply is
// unconfirmed: it may be stored or not.
//
// Imported by cmd/millrace.
package loadtest
