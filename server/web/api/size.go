package api

import (
	"google.golang.org/protobuf/proto"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
)

const (
	// commandOverhead and argumentOverhead are upper bounds on the overhead that the node counts per command and per argument.
	commandOverhead  = 512
	argumentOverhead = 64
)

// checkSize rejects a request that is too large for the node. The node would otherwise close the connection, which other calls share.
func (a *API) checkSize(request any) error {
	limit := a.node.MaxRequestSize()
	size := proto.Size(request.(proto.Message)) + commandOverhead
	switch r := request.(type) {
	case *millracev1.AppendRequest:
		size += entryOverhead(r.Fields, r.TtlMs)
	case interface{ GetFields() []*millracev1.Field }:
		size += 2 * argumentOverhead * len(r.GetFields())
	case interface{ GetIds() []string }:
		size += argumentOverhead * len(r.GetIds())
	case *millracev1.UpdateSettingsRequest:
		size += 3 * argumentOverhead * (len(queueOptions.Table) + len(r.Settings.GetFilter()))
	case *millracev1.AppendBatchRequest:
		for _, e := range r.Entries {
			size += commandOverhead + entryOverhead(e.Fields, r.TtlMs)
		}
	}
	if size > limit {
		return &tooLarge{limit}
	}
	return nil
}

// entryOverhead returns an upper bound on what the command for an entry adds to the entry's size.
func entryOverhead(fields []*millracev1.Field, ttl int64) int {
	size := 2 * argumentOverhead * len(fields)
	if ttl != 0 {
		size += commandOverhead + len(ttlScript)
	}
	return size
}
