package topics_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestMain(m *testing.M) {
	waittest.RaiseParallelism()
	suite.Tune()
	os.Exit(m.Run())
}

// onTopic runs a test on nodes with one and with four partitions. Each has the topic t with the group g. The values 3, 2, 1 and 0 of its
// KEY are in the shards 0 to 3.
func onTopic(t *testing.T, test func(t *testing.T, p *nodetest.Node, c *servertest.Client)) {
	t.Parallel()
	for _, partitions := range []int{1, 4} {
		t.Run(fmt.Sprint("partitions=", partitions), func(t *testing.T) {
			p := nodetest.Start(t, vfs.NewMem(), servertest.InPartitions(partitions))
			c := nodetest.Dial(t, p)
			c.Must(t, "XQ.TOPIC t SHARDS 4 KEY k")
			c.Must(t, "XGROUP CREATE t g 0")
			test(t, p, c)
		})
	}
}
