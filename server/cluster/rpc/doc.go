// Package rpc provides typed calls and one-way messages between the nodes of a cluster, on top of package mesh.
//
// The package that owns a feature declares each of its calls once, and has both the handler and the caller:
//
//	var getProgress = rpc.Method[rpc.None, progress]{Name: "standby.Progress", Timeout: time.Second}
//
//	getProgress.Handle(peers, s.progress)
//	for _, r := range getProgress.All(ctx, peers, nodes, rpc.None{}) {
//		if errors.Is(r.Err, rpc.ErrNotReady) { ... }
//	}
//
// Invariants:
//
//  1. A call runs at most once. After an error other than a *mesh.RemoteError it may or may not have run.
//  2. A handler runs only when the node has reached the Stage of its method, and only for nodes of the same cluster, unless the method
//     is Public.
//  3. A call to the node itself runs the handler directly, without encoding.
//  4. The methods of released versions keep their bytes. Their wire forms, and the error texts that nodes recognize, are in wire.go
//     and nowhere else. The field names of their request and response types are part of the wire format. Each method has a golden
//     file in the package that declares it (rpctest.Golden).
//
// # Wire format
//
// A method that wire.go does not list uses call kind 16:
//
//	request  = name, a line feed, the request as JSON
//	response = the response as JSON
//
// A call to a node that does not know the method fails with ErrUnknownMethod. JSON replaces bytes that are not UTF-8, so key names and
// other user data must be of type []byte.
//
// Imported by every package that talks to other nodes, except replication, whose Raft traffic uses the mesh directly.
package rpc
