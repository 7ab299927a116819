// Package merge turns the replies of a topic's shards and partitions into the reply of one stream.
//
// replies.go parses each kind of reply into a type. Entries stay encoded, because they are only
// ordered and copied. Replies come from the cluster's own nodes, and are never errors.
//
// The package does no I/O, and reads no clock. Imported by server/routing/topics.
package merge
