// Package millrace makes Millrace, and Redis from 6.2 on, a broker for package messaging.
//
// A topic is a stream. Its entries have the fields id, key and data, and one for each header. An entry of another program,
// without the field data, is read as a JSON object of its fields; so a messaging.Consumer can share a group with programs that
// do not use this package. If such an entry has a binary or a repeated field, all its fields are headers, too.
//
// On Millrace a group is a work queue: the server handles leases, attempts and dead letters, and delivers the messages of one
// key one after the other, over all members. Without the XQ commands this package does the same with those of Redis, except for
// the order over several members.
//
// It imports messaging.
package millrace
