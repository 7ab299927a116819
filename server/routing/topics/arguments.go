package topics

import (
	"strconv"

	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// words returns the arguments of a command.
func words(values ...any) [][]byte {
	args := make([][]byte, 0, len(values)+topic.DefaultShards)
	for _, v := range values {
		switch v := v.(type) {
		case [][]byte:
			args = append(args, v...)
		case []byte:
			args = append(args, v)
		case string:
			args = append(args, []byte(v))
		case []string:
			for _, s := range v {
				args = append(args, []byte(s))
			}
		case streams.ID:
			args = append(args, v.AppendText(nil))
		default:
			args = append(args, strconv.AppendInt(nil, v.(int64), 10))
		}
	}
	return args
}

// parseID parses an ID that is known to be valid.
func parseID(text []byte) streams.ID {
	id, _ := streams.ParseID(text, 0)
	return id
}
