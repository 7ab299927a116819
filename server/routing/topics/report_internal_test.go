package topics

import (
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/resp/wire"
)

func TestBacklogIncludesShardsAtALowerLevel(t *testing.T) {
	var shards [][]byte
	for _, fields := range []string{
		"lag 10 pending 5 in-flight 1 held 2 paused 0",
		"lag 99 pending 3 in-flight 1 held 0 paused 0 backlog 100 parked 2",
		"lag 10 pending 5 in-flight 1 held 2 paused 1",
	} {
		var elements [][]byte
		for word := range strings.FieldsSeq(fields) {
			element := bulk(word)
			if n, err := strconv.Atoi(word); err == nil {
				element = integer(n)
			}
			elements = append(elements, element)
		}
		shards = append(shards, record(wire.RESP2, elements...))
	}
	got := report{}.record(shards)
	if numberOf(field(got, "backlog")) != 114 || numberOf(field(got, "parked")) != 2 {
		t.Errorf("got %q, want backlog 114 and parked 2", got)
	}
}
