// Package subcount counts pub/sub subscribers across the cluster. Each node sends the others its number of subscribers per channel and
// pattern whenever that changes, and stores their counts. PUBLISH can thus return a cluster-wide count without contacting any node.
// When a link comes up, a node requests the peer's full counts once, and then receives all changes.
//
//	message = reset (1), then for each name: kind (1) subscribers (uvarint) length (uvarint) name
//
// Imported by server/cluster/membership.
package subcount
