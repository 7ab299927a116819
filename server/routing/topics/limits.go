package topics

import (
	"errors"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/state/topic"
)

// maxRepeated limits how much a command grows when its arguments are repeated for each shard.
const maxRepeated = 16 << 20

var (
	errLongName     = fmt.Errorf("ERR names and options are limited to %d bytes on a topic", topic.MaxName)
	errLargeRequest = errors.New("ERR the arguments exceed 16 MiB when they are repeated for the topic's shards: send several smaller commands")
)

func (h *handler) withDataFrom(index int) *handler {
	h.dataFrom = index
	return h
}

// hasLongName reports whether an argument that each shard may store exceeds topic.MaxName.
func (h *handler) hasLongName(args [][]byte) bool {
	if h.dataFrom > 0 {
		args = args[:h.dataFrom]
	}
	return slices.ContainsFunc(args, func(arg []byte) bool { return len(arg) > topic.MaxName })
}

// repeatedBytes returns by how much the parts of a command are larger than its arguments.
func repeatedBytes(args [][]byte, parts []*part) int {
	n := -bytesOf(args)
	for _, p := range parts {
		n += bytesOf(p.req.Args)
	}
	return n
}

func bytesOf(args [][]byte) (n int) {
	const overhead = 24 // a slice header
	for _, arg := range args {
		n += len(arg) + overhead
	}
	return n
}
