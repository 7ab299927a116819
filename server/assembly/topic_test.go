package assembly

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/servertest"
)

// onTopic runs a test on nodes with one and with four partitions. Each has the topic t with the group g. The values 3, 2, 1 and 0 of its
// KEY are in the shards 0 to 3.
func onTopic(t *testing.T, test func(t *testing.T, p *process, c *servertest.Client)) {
	t.Parallel()
	for _, partitions := range []int{1, 4} {
		t.Run(fmt.Sprint("partitions=", partitions), func(t *testing.T) {
			p := start(t, newDisk(), servertest.InPartitions(partitions))
			c := dial(t, p)
			c.Must(t, "XQ.TOPIC t SHARDS 4 KEY k")
			c.Must(t, "XGROUP CREATE t g 0")
			test(t, p, c)
		})
	}
}

// TYPE waits for the XADD before it. The race detector checks its late submission against a pause, which submits for all event loops.
func TestTopicCommandsRunBesideAPause(t *testing.T) {
	onTopic(t, func(t *testing.T, p *process, c *servertest.Client) {
		var pausing sync.WaitGroup
		defer pausing.Wait()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		pausing.Go(func() { syncx.Every(ctx, time.Millisecond, func() { p.front.Pause(time.Now(), true) }) })
		c.Expect(t, strings.Repeat("XADD t * k 1\nTYPE t => stream\n", 100)+"XLEN t => 100")
	})
}

func TestHistoryRecordsATopicAsOneStream(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), servertest.InPartitions(4))
	dial(t, p).Expect(t, `XQ.TOPIC t SHARDS 4 KEY k
		XADD t * k 1
		XADD t * k 2
		XADD t * k 3
		XADD plain * k 1`)

	if kept, _ := p.collector.Streams.Tracked(); len(kept) != 2 || kept[0].Name != "t" || kept[0].AddedEver != 3 {
		t.Errorf("the history records %+v", kept)
	}
}
