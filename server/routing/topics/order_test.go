package topics_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

func TestPipelinedEntriesKeepTheirOrderWhileTheTopicIsRemoved(t *testing.T) {
	const writers, entries, perWrite = 3, 60, 4
	onTopic(t, func(t *testing.T, p *nodetest.Node, c *servertest.Client) {
		var clients []*servertest.Client
		for range writers {
			clients = append(clients, nodetest.Dial(t, p))
		}
		for round := range 12 {
			for n := range entries {
				if n == 5*round {
					must.OK(t, c.SendLines([]string{"DEL t", "FLUSHALL"}[round%2]))
				}
				for key, w := range clients {
					must.OK(t, w.SendLines(fmt.Sprintf("XADD t * k %d n %d", key, n)))
					if n >= perWrite {
						w.Replies(t, 1)
					}
				}
			}
			c.Replies(t, 1)
			for _, w := range clients {
				w.Replies(t, perWrite)
			}
			stored := fmt.Sprint(c.Must(t, "XRANGE t - +"))
			for key := range clients {
				var order []int
				for _, m := range regexp.MustCompile(fmt.Sprintf(`k %d n (\d+)`, key)).FindAllStringSubmatch(stored, -1) {
					n, err := strconv.Atoi(m[1])
					must.OK(t, err)
					order = append(order, n)
				}
				if !slices.IsSorted(order) {
					t.Fatalf("round %d: the entries of key %d are in the order %v", round, key, order)
				}
			}
			c.Must(t, "DEL t")
			c.Must(t, "XQ.TOPIC t SHARDS 4 KEY k")
		}
	})
}

func TestBlockedReadGetsAnEntryThatThePipelineRemoves(t *testing.T) {
	onTopic(t, func(t *testing.T, p *nodetest.Node, c *servertest.Client) {
		reader := nodetest.Dial(t, p)
		awaitBlocked := func() {
			waittest.Until(t, "the reader is blocked", func() bool {
				return strings.Contains(fmt.Sprint(c.Must(t, "INFO clients")), "\nblocked_clients:1\r")
			})
		}
		for _, pipeline := range []string{
			"XADD t * k 1; XTRIM t MAXLEN 0", "MULTI; XADD t * k 1; EXEC; XTRIM t MAXLEN 0", "XADD t * k 1; DEL t",
		} {
			must.OK(t, reader.SendLines("XREAD BLOCK 0 STREAMS t 0"))
			awaitBlocked()
			c.Must(t, "XTRIM t MAXLEN 0") // the reader finds nothing, and stays blocked
			awaitBlocked()
			c.Exchange(t, servertest.LinesOf(pipeline+"; XADD t * k late")...)
			if got := fmt.Sprint(reader.Replies(t, 1)); !strings.Contains(got, "[k 1]") {
				t.Errorf("%s: the reader got %s", pipeline, got)
			}
			c.Must(t, "XTRIM t MAXLEN 0")
		}
	})
}
